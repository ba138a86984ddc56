#include "actors/instances/recovery/moved_files.hpp"

#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"
#include "storage/instances/trash.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::instances {

namespace {

bool awaits_first_replica(const state_view& s, const instance& i) {
  const auto policy = replica_policy_of(s, i);
  return i.seeded.empty() && policy.count != 0 && policy.obstacle.empty();
}

bool is_needed(const state_view& s, const unreplicated_mark& mark) {
  const auto rows = s.referring<instance>(by_id(table::instance, mark.instance));
  // Either a user has deleted the instance, or the removal of its owner has.
  if (rows.empty()) return !s.row<member>({}, {mark.owner.value});
  const auto& i = rows.front();
  return i.generation < mark.generation || (i.seeded.empty() && replica_policy_of(s, i).count != 0);
}

}  // namespace

status mark_if_unreplicated(const state_view& s, const instance& moved,
                            const std::string& directory) {
  if (!awaits_first_replica(s, moved)) return ok();
  return mark_unreplicated(directory, {moved.head.id, moved.generation, moved.owner});
}

status mark_if_unreplicated(const state_view& s, const volume& moved,
                            const std::string& directory) {
  const auto is_moved = [&](const attached_volume& v) { return v.row.head.id == moved.head.id; };
  auto marked = ok();
  each_user_of(s, by_place(state::pool_name(s, moved), moved.name), [&](const instance& i) {
    if (marked && std::ranges::any_of(volumes_of(s, i), is_moved))
      marked = mark_if_unreplicated(s, i, directory);
  });
  return marked;
}

status release_replicated_files(const state_view& s, const std::string& data_dir) {
  for (const auto& thrown : look_into_trash(data_dir)) {
    const auto mark = unreplicated_mark_of(thrown.path);
    if (!mark || is_needed(s, *mark)) continue;
    const auto file = thrown.path + unreplicated_name;
    std::error_code failed;
    std::filesystem::remove(file, failed);
    if (failed) return fail(errc::refused, "Failed to remove " + file + ": " + failed.message());
  }
  return ok();
}

}  // namespace muster::instances
