#include "schemas/expanded.hpp"

#include "schemas/projects.hpp"

namespace muster {

namespace {

void lay_over(expanded& all, const string_map& config, const device_map& devices) {
  for (const auto& [key, value] : config) all.config[key] = value;
  for (const auto& [name, device] : devices) all.devices[name] = device;
}

}  // namespace

expanded expand(const state_view& s, const instance& row, const profile* changed) {
  expanded all;
  const auto home = home_of(s, row.head.project, "profiles");
  for (const auto& name : row.profiles) {
    const auto id = s.find(table::profile, home, name);
    const auto found = id ? s.get({table::profile, home, *id}) : nullptr;
    if (!found) continue;
    const auto& now = changed && changed->head.id == *id ? *changed : std::get<profile>(*found);
    lay_over(all, now.config, now.devices);
  }
  for (const char* key : {"application.image", "application.replicas"})
    all.config.erase(key);  // they are about the profile itself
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
