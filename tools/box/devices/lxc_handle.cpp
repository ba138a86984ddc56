#include "tools/box/devices/lxc_handle.hpp"

#include "storage/data_layout.hpp"

#include <sstream>

namespace muster::instances {

namespace {

/// Returns a container object that is never stored.
lxc_ptr scratch_container() { return lxc_ptr(lxc_container_new(".nobody", "/")); }

}  // namespace

lxc_ptr open_container(const container& c) {
  return lxc_ptr(
      lxc_container_new(container_name(c.id).c_str(), containers_directory(c.data_dir).c_str()));
}

std::string lxc_values_of(lxc_container& lxc, const std::string& key) {
  const int size = lxc.get_config_item(&lxc, key.c_str(), nullptr, 0);
  if (size <= 0) return {};
  std::string all(static_cast<std::size_t>(size) + 1, 0);
  lxc.get_config_item(&lxc, key.c_str(), all.data(), size + 1);
  all.pop_back();
  return all;
}

/// Each line is tried, because liblxc's list of keys omits those that are named after a prefix.
status check_lxc_lines(const std::vector<std::pair<std::string, std::string>>& lines) {
  for (const auto& [key, value] : lines)
    if (const auto lxc = scratch_container();
        !lxc || !lxc->set_config_item(lxc.get(), key.c_str(), value.c_str()))
      return fail(errc::bad_request,
                  "Failed to set LXC config: " + key + "=" + value + ": liblxc rejects this line");
  return ok();
}

std::vector<std::string> usual_device_rights() {
  const auto lxc = scratch_container();
  if (!lxc || !lxc->set_config_item(lxc.get(), "lxc.include", lxc_common_config)) return {};
  std::vector<std::string> all;
  std::istringstream lines(lxc_values_of(*lxc, "lxc.cgroup.devices.allow"));
  for (std::string line; std::getline(lines, line);) all.push_back(line);
  all.emplace_back(right_to_tun);
  return all;
}

}  // namespace muster::instances
