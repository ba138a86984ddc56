#include "schemas/expanded.hpp"

#include "schemas/application_replicas.hpp"
#include "schemas/applications.hpp"
#include "schemas/projects.hpp"

namespace muster {

namespace {

void lay_over(expanded& all, const string_map& config, const device_map& devices) {
  for (const auto& [key, value] : config) all.config[key] = value;
  for (const auto& [name, device] : devices) all.devices[name] = device;
}

}  // namespace

expanded expand(const state_view& s, const instance& row, const profile* changed) {
  expanded all{image_layer_of(row.config), {}};
  const bool has_revision = row.config.contains(replica_revision_key);
  const auto home = home_of(s, row.head.project, "profiles");
  for (const auto& name : row.profiles) {
    const auto id = s.find(table::profile, home, name);
    const auto found = id ? s.get({table::profile, home, *id}) : nullptr;
    if (!found) continue;
    const auto& now = changed && changed->head.id == *id ? *changed : std::get<profile>(*found);
    if (!has_revision) {
      lay_over(all, now.config, now.devices);
      continue;
    }
    for (const auto& [key, value] : now.config)
      if (is_outside_revision(key)) all.config[key] = value;
  }
  // These keys are about the profile itself.
  for (auto at = all.config.lower_bound("application.");
       at != all.config.end() && at->first.starts_with("application.");)
    at = all.config.erase(at);
  lay_over(all, row.config, row.devices);
  return all;
}

std::string root_pool_of(const device_map& devices) {
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") == "/")
      if (auto pool = value_in(device, "pool"); !pool.empty()) return pool;
  return {};
}

}  // namespace muster
