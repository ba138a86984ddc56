#include "schemas/volume_replicas.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/projects.hpp"
#include "schemas/row_scopes.hpp"

#include <algorithm>

namespace muster {

std::vector<volume_replica> replicas_of(const state_view& s, const volume& v) {
  auto all = s.all<volume_replica>(within(v));
  std::erase_if(all, [&](const volume_replica& r) { return r.on() == v.owner && !r.stands_in; });
  std::ranges::stable_sort(all, std::greater{}, [](const volume_replica& r) {
    return r.kept_ms == 0 ? UINT64_MAX : r.kept_ms;
  });
  return all;
}

std::optional<volume_replica> replica_on(const state_view& s, object_id volume, member_id on) {
  return s.row<volume_replica>({volume.value}, {on.value});
}

bool awaits_promotion(const state_view& s, const volume& v) {
  return replica_on(s, v.head.id, v.owner).value_or(volume_replica{}).stands_in;
}

failure needs_promotion(const state_view& s, const volume& v) {
  return fail(errc::bad_request,
              "Only replicas of the storage volume " + in_quotes(v.name) +
                  " are left, as its cluster member was removed. Run: muster replica promote " +
                  s.row<storage_pool>({}, v.pool).value_or(storage_pool{}).name + "/" + v.name);
}

std::optional<instance> instance_replicating(const state_view& s, const volume& v) {
  std::optional<instance> found;
  const auto pool = s.row<storage_pool>({}, v.pool).value_or(storage_pool{}).name;
  each_user_of(s, by_place(pool, v.name), [&](const instance& i) {
    if (found || i.owner != v.owner || i.holders.empty()) return;
    for (const auto& one : volumes_of(s, i))
      if (one.row.head.id == v.head.id) found = i;
  });
  return found;
}

bool is_sync_unrecorded(const state_view& s, const instance& i, object_id volume, member_id on) {
  return !replica_on(s, volume, on) ||
         std::ranges::any_of(s.all<volume_replica>(project_id{volume.value}),
                             [&](const volume_replica& r) { return is_superseded(r, i); });
}

bool is_superseded(const volume_replica& replica, const instance& i) {
  return replica.kept_ms != 0 || std::ranges::count(i.holders, replica.on()) == 0;
}

}  // namespace muster
