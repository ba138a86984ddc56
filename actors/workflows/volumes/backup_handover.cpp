#include "actors/workflows/volumes/backup_handover.hpp"

#include "actors/state/volumes.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/trash.hpp"
#include "storage/threads/resource_lock.hpp"

#include <filesystem>
#include <fstream>

namespace muster::workflows {

namespace {

/// Returns the ids of the volumes that belong to other members but still have backups on this
/// member.
std::set<object_id> departed_volumes(const std::string& data_dir, const acting_member& me) {
  std::set<object_id> ids;
  std::error_code absent;
  for (const auto& entry : std::filesystem::directory_iterator(
           data_dir + paths::volume_backups + "/" + me.cluster, absent)) {
    const auto name = entry.path().filename().string();
    const auto id = units::number(name.substr(0, name.find('-')));
    if (id && !std::filesystem::is_empty(entry.path(), absent)) ids.insert({*id});
  }
  if (ids.empty()) return ids;
  for (const auto& key : me.view->referrers(by_id(table::member, me.self), table::volume))
    ids.erase(key.id);
  return ids;
}

/// Sends the backup file to the member `to`, and then discards the local file.
status hand_over_backup(const context& ctx, const state_view& s, const volume& v, const member& to,
                        const std::string& path, const volume_backup& as) {
  constexpr std::size_t part_bytes = 1U << 20;
  const auto post = ctx.peers().begin_upload(
      internal_caller("backups"), to,
      calls::receive_volume_backup{rpc::ref_of(v), as.name, as.expires_ms, as.volume_only},
      {state::pool_name(s, v)});
  std::ifstream file(path, std::ios::binary);
  std::string part(part_bytes, '\0');
  while (file.read(part.data(), part_bytes) || file.gcount() > 0)
    MUSTER_TRY(post->write({part.data(), static_cast<std::size_t>(file.gcount())}));
  if (!file.eof()) return fail(errc::refused, "Cannot read " + path);
  MUSTER_TRY(post->write({}));
  return instances::move_backup_to_trash(ctx.server().data_dir(), path);
}

}  // namespace

status hand_over_volume_backups(const context& ctx) {
  const storage::resource_lock one_at_a_time(storage::lock_kind::backup_handover, {},
                                             limits::order_time_max);
  MUSTER_TRY(one_at_a_time);
  const auto& data_dir = ctx.server().data_dir();
  const auto me = ctx.server().acting();
  if (!me || !supports(*me->view, feature::movable_backups)) return ok();
  const auto departed = departed_volumes(data_dir, *me);
  if (departed.empty()) return ok();
  status first_error = ok();
  for (const auto& v : me->view->all<volume>()) {
    const auto to =
        departed.contains(v.head.id) ? me->view->row<member>({}, {v.owner.value}) : std::nullopt;
    if (!to || !ctx.online().contains(v.owner)) continue;
    const auto directory = backups_of(ctx, *me->view, v);
    for (const auto& one : backups_in(directory)) {
      const auto path = directory + "/" + one.name;
      // Skip a backup that is still being written.
      if (!inspect_backup(directory, one.name)) continue;
      const auto done = hand_over_backup(ctx, *me->view, v, *to, path, one);
      if (!done && first_error)
        first_error =
            fail(done.error().code, "Failed to send the backup \"" + one.name + "\" of volume \"" +
                                        v.name + "\" to " + to->name + ": " + done.error().detail);
    }
  }
  return first_error;
}

}  // namespace muster::workflows
