#include "actors/host/instance_devices/running_devices.hpp"

#include "actors/host/instance_devices/device_changes.hpp"
#include "actors/host/instance_devices/device_rules.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/device_record.hpp"

#include <sstream>

namespace muster::instances {

std::optional<container> devices_of(const container& c, pid_t init) {
  const auto directory = container_directory(c.data_dir, c.id);
  auto now = load_device_record(directory + devices_name);
  if (now && value_in(now->notes, "init") != std::to_string(init))
    now = load_device_record(directory + start_devices_name);
  if (!now) return std::nullopt;
  std::erase_if(now->has.proxies, [&](const proxy& p) { return !is_served(c, p); });
  return std::move(now->has);
}

bool has_devices(const container& c, pid_t init) {
  const auto there = devices_of(c, init);
  if (!there) return true;
  auto wanted = c;
  name_nics(wanted.nics, there->nics);
  return changes_between(*there, wanted).is_none();
}

std::string proxy_mark_path(const container& c, const proxy& p) {
  return container_directory(c.data_dir, c.id) + "/proxy." + p.device;
}

process_mark load_proxy_mark(const container& c, const proxy& p) {
  process_mark m;
  if (const auto text = storage::read_file(proxy_mark_path(c, p), 100))
    std::istringstream(*text) >> m.pid >> m.since;
  return m;
}

bool is_served(const container& c, const proxy& p) {
  if (p.is_nat) return has_forward(c, p.device);
  const auto mark = load_proxy_mark(c, p);
  return mark.pid != 0 && is_alive(mark);
}

}  // namespace muster::instances
