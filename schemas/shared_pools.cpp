#include "schemas/shared_pools.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/expanded.hpp"

namespace muster {

bool is_shared_pool(const state_view& s, const std::string& pool) {
  const auto row = s.by_name<storage_pool>({}, pool.empty() ? "default" : pool);
  return row && is_shared_driver(row->driver);
}

bool is_concurrent_pool(const state_view& s, const std::string& pool) {
  const auto row = s.by_name<storage_pool>({}, pool);
  return row && is_concurrent_driver(row->driver);
}

bool is_usable_on(const state_view& s, const volume& v, member_id on) {
  return v.owner == on ||
         is_concurrent_driver(s.row<storage_pool>({}, v.pool).value_or(storage_pool{}).driver);
}

bool can_be_handed_over(const state_view& s, const volume& v) {
  const auto driver = s.row<storage_pool>({}, v.pool).value_or(storage_pool{}).driver;
  return is_shared_driver(driver) && !is_concurrent_driver(driver);
}

bool has_shared_root(const state_view& s, const instance& i) {
  return is_shared_pool(s, root_pool_of(expand(s, i).devices));
}

std::string takeover_obstacle(const state_view& s, const instance& i, member_id to) {
  const auto name = root_pool_of(expand(s, i).devices);
  auto parts = s.by_name<storage_pool>({}, name).value_or(storage_pool{}).across.parts;
  if (value_in(parts[to].config, "source") != value_in(parts[i.owner].config, "source"))
    return "the storage pool " + in_quotes(name) + " has another source there";
  for (const auto& v : volumes_of(s, i)) {
    if (auto why = volume_move_obstacle(v, name); !why.empty()) return why;
    if (has_volume_with_same_name(s, v.row, to))
      return "it has another volume named " + in_quotes(v.row.name);
  }
  return {};
}

string_map unchanged_uuids(const state_view& s, const instance& i) {
  string_map all;
  for (const auto& v : volumes_of(s, i)) {
    if (!is_shared_pool(s, v.pool)) continue;
    all[v.row.uuid] = v.row.uuid;
    for (const auto& one : s.all<volume_snapshot>(project_id{v.row.head.id.value}))
      all[one.uuid] = one.uuid;
  }
  return all;
}

}  // namespace muster
