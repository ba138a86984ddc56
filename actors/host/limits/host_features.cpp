#include "actors/host/limits/host_features.hpp"

#include "storage/disk/descriptor.hpp"

#include <cerrno>
#include <dlfcn.h>
#include <linux/ethtool.h>
#include <linux/seccomp.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::instances {

namespace {

const char* feature_text(bool is_supported) { return is_supported ? "true" : "false"; }

}  // namespace

const string_map& kernel_features() {
  constexpr std::uint32_t notify = SECCOMP_RET_USER_NOTIF;
  static const string_map all{
      {"idmapped_mounts",
       feature_text(::syscall(SYS_mount_setattr, -1, "", 0, nullptr, 0) < 0 && errno == EINVAL)},
      {"seccomp_listener",
       feature_text(::syscall(SYS_seccomp, SECCOMP_GET_ACTION_AVAIL, 0, &notify) == 0)}};
  return all;
}

const string_map& lxc_features() {
  static const auto all = [] {
    string_map found;
    void* const library =
        ::dlopen("liblxc.so.1", RTLD_LAZY | RTLD_LOCAL);  // only muster-box links liblxc
    if (!library) return found;
    const auto has =
        reinterpret_cast<bool (*)(const char*)>(::dlsym(library, "lxc_has_api_extension"));
    for (const char* name :
         {"cgroup2", "core_scheduling", "devpts_fd", "idmapped_mounts_v2", "mount_injection_file",
          "network_gateway_device_route", "network_ipvlan", "network_l2proxy",
          "network_phys_macvlan_mtu", "network_veth_router", "pidfd", "seccomp_allow_deny_syntax",
          "seccomp_notify", "seccomp_proxy_send_notify_fd"})
      found[name] = feature_text(has != nullptr && has(name));
    ::dlclose(library);
    return found;
  }();
  return all;
}

std::string firmware_version_of(const std::string& interface) {
  ethtool_drvinfo driver{};
  driver.cmd = ETHTOOL_GDRVINFO;
  ifreq query{};
  interface.copy(query.ifr_name, IFNAMSIZ - 1);
  query.ifr_data = reinterpret_cast<char*>(&driver);
  const storage::descriptor any(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return ::ioctl(any.fd, SIOCETHTOOL, &query) == 0 ? driver.fw_version : "";
}

}  // namespace muster::instances
