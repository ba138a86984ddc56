#pragma once
#include "schemas/box/container.hpp"

#include <lxc/lxccontainer.h>

#include <memory>

/// Opens containers with liblxc, and queries its configuration.
namespace muster::instances {

struct lxc_put {
  void operator()(lxc_container* c) const { lxc_container_put(c); }
};
using lxc_ptr = std::unique_ptr<lxc_container, lxc_put>;

constexpr const char* lxc_common_config = "/usr/share/lxc/config/common.conf";
constexpr const char* right_to_tun = "c 10:200 rwm";  ///< liblxc's own list covers FUSE

lxc_ptr open_container(const container& c);
/// Returns all values of a configuration key, one on each line.
std::string lxc_values_of(lxc_container& lxc, const std::string& key);
/// Checks that liblxc accepts each configuration line.
status check_lxc_lines(const std::vector<std::pair<std::string, std::string>>& lines);
/// Returns the device rules that every privileged container has, such as "c 1:3 rwm".
std::vector<std::string> usual_device_rights();

}  // namespace muster::instances
