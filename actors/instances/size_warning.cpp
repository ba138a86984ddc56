#include "actors/instances/size_warning.hpp"

#include "actors/host/limits/disk_size.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/data_layout.hpp"

#include <algorithm>

namespace muster::instances {

namespace {

bool has_disk_with_size(const instances_settings& with, const acting_member& me,
                        const storage_pool& pool) {
  const auto& view = *me.view;
  const auto self = by_id(table::member, me.self);
  const auto is_sized_volume = [&](const volume& v) {
    return v.pool == pool.head.id && !value_in(v.config, "size").empty();
  };
  const auto has_sized_root = [&](const instance& i) {
    return pool_of(with.data_dir, i.head.id) == pool.name &&
           root_quota_of(container_of(view, i, with.data_dir)) != 0;
  };
  return std::ranges::any_of(view.referring<volume>(self), is_sized_volume) ||
         std::ranges::any_of(view.referring<instance>(self), has_sized_root);
}

}  // namespace

std::vector<std::string> resolve_size_warnings(const instances_settings& with,
                                               const acting_member& me) {
  std::vector<std::string> resolved;
  for (const auto& pool : me.view->all<storage_pool>()) {
    if (!state::is_raised(*me.view, warning_type::size_not_enforced, me.self, key_of(pool)) ||
        has_disk_with_size(with, me, pool))
      continue;
    note(with, me, warning_type::size_not_enforced, key_of(pool), ok());
    resolved.push_back(pool.name);
  }
  return resolved;
}

}  // namespace muster::instances
