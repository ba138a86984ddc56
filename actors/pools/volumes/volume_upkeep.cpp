#include "actors/pools/volumes/volume_upkeep.hpp"

#include "actors/state/volumes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/identity.hpp"
#include "storage/instances/schedule.hpp"
#include "storage/instances/snapshot_names.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/threads/resource_lock.hpp"

#include <array>
#include <chrono>
#include <ctime>

namespace muster::volumes {

bool is_snapshot_due(const state_view& s, const volume& v, std::uint64_t began_ms,
                     std::uint64_t now_ms) {
  const auto now = static_cast<std::time_t>(now_ms / 1000);
  std::tm at{};
  ::localtime_r(&now, &at);
  if (!instances::names_minute(value_in(v.config, "snapshots.schedule"), at, v.head.id.value))
    return false;
  const auto all = s.all<volume_snapshot>(project_id{v.head.id.value});
  return std::none_of(all.begin(), all.end(), [&](const volume_snapshot& one) {
    return instances::is_of_run_before(one.head.created_ms, began_ms, now_ms);
  });
}

result<volume_snapshot> next_snapshot(const state_view& s, const volume& v, std::uint64_t now_ms) {
  std::vector<std::string> taken;
  for (const auto& one : s.all<volume_snapshot>(project_id{v.head.id.value}))
    taken.push_back(one.name);
  auto name = instances::next_snapshot_name(value_in(v.config, "snapshots.pattern"), taken, now_ms);
  const auto uuid = storage::read_file("/proc/sys/kernel/random/uuid");
  if (!name) return name.error();
  if (!uuid) return uuid.error();
  volume_snapshot made;
  made.head.project = {v.head.id.value};
  made.home = v.head.project;
  made.name = *std::move(name);
  made.uuid = uuid->substr(0, uuid->find('\n'));
  made.description = v.description;
  made.config = v.config;
  const auto end = units::span_end_ms(value_in(v.config, "snapshots.expiry"), now_ms);
  if (end && *end != now_ms) made.expires_ms = *end;
  return made;
}

std::vector<volume_snapshot> expired_snapshots(const state_view& s, const volume& v,
                                               const storage::settled_time& now) {
  auto all = s.all<volume_snapshot>(project_id{v.head.id.value});
  std::erase_if(all, [&](const volume_snapshot& one) {
    return !now.has_expired(one.head.created_ms, one.expires_ms);
  });
  return all;
}

/// Who starts an instance with it waits, and is seen here if it was first.
result<volume_lock> take_at_rest(const state_now& now, const state::runs_now& runs,
                                 const std::string& data_dir, const volume& v) {
  const auto before = now();
  if (!before)
    return fail(errc::unavailable, "this server is not currently an active cluster member");
  const place where{data_dir, state::pool_name(*before, v), v.uuid};
  auto held = volume_lock::take(where.directory());
  if (!held) return held;
  const auto state = now();
  const auto row = state ? state->row<volume>(v.head.project, v.head.id) : std::nullopt;
  if (!row || row->uuid != v.uuid)
    return fail(errc::conflict, "The storage volume was changed meanwhile; try again");
  if (auto rests = state::check_at_rest(*state, *row, runs); !rests) return rests.error();
  return held;
}

result<storage::resource_lock> take_turn(object_id of) {
  constexpr auto wait_max = std::chrono::seconds(10);
  storage::resource_lock turn(storage::lock_kind::limits, std::to_string(of.value), wait_max);
  if (!turn)
    return fail(
        errc::busy,
        "timed out waiting for another change of the volume's limits; the disk may be stalled");
  return turn;
}

namespace {

status apply_volume_size(const volume& v, const place& files) {
  const auto size = units::bytes(value_in(v.config, "size")).value_or(0);
  if (v.content == "block") return grow_disk(files, size);
  if (!v.content.empty()) return ok();  // an ISO volume keeps the size of its file
  const auto directory = files.directory();
  if (storage::is_counted(directory)) return storage::hold_to_size(directory, size);
  return size == 0 ? ok() : status(fail(errc::refused, storage::not_counted));
}

}  // namespace

status hold_to_size(const state_now& now, const std::string& data_dir, const row_key& of) {
  const auto turn = take_turn(of.id);
  if (!turn) return turn.error();
  const auto state = now();
  const auto v = state ? state->row<volume>(of.project, of.id) : std::nullopt;
  if (!v) return ok();

  const place files{data_dir, state::pool_name(*state, *v), v->uuid};
  const auto configured = storage::configure_volume(files.directory(), v->config);
  const auto limited = apply_volume_size(*v, files);
  return limited ? configured : limited;
}

void hold_volumes_of(const state_now& now, const std::string& data_dir, const row_key& of) {
  const auto state = now();
  const auto i = state ? state->row<instance>(of.project, of.id) : std::nullopt;
  if (!i) return;
  const auto home = home_of(*state, of.project, "storage.volumes");
  const auto all = expand(*state, *i);
  for (const auto& [name, device] : all.devices)
    if (const auto pool = value_in(device, "pool"); !pool.empty())
      if (const auto v =
              state::find_volume(*state, home, pool, i->owner, value_in(device, "source")))
        (void)hold_to_size(now, data_dir, key_of(*v)).ok();  // else a warning says so
}

}  // namespace muster::volumes
