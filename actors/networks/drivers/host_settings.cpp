#include "actors/networks/drivers/host_settings.hpp"

#include "actors/host/net/programs.hpp"
#include "storage/threads/resource_lock.hpp"

#include <filesystem>

namespace muster::networks {

namespace {

bool host_sysctl_is(const std::string& name, const char* value) {
  const auto current = host_net::sysctl({}, name);
  return current && *current == value;
}

}  // namespace

std::string interface_mark(const std::string& data_dir) {
  return "muster:" + std::to_string(std::hash<std::string>{}(data_dir) % 1'000'000'007);
}

status enable_ipv4_forwarding() { return host_net::set_sysctl({}, "ipv4/ip_forward", "1"); }

status enable_ipv6_forwarding() {
  if (forwards_ipv6() || !host_net::has_ipv6()) return ok();
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/sys/net/ipv6/conf", none)) {
    const auto name = entry.path().filename().string();
    const auto settings = "ipv6/conf/" + name;
    if (name == "default" || name == "all" || name.starts_with("veth") || name.starts_with("muo") ||
        host_sysctl_is(settings + "/forwarding", "1") ||
        !host_sysctl_is(settings + "/accept_ra", "1"))
      continue;
    MUSTER_TRY(host_net::set_sysctl({}, settings + "/accept_ra", "2"));
  }
  return host_net::set_sysctl({}, "ipv6/conf/all/forwarding", "1");
}

bool forwards_ipv6() { return host_sysctl_is("ipv6/conf/all/forwarding", "1"); }

status load_bridge_netfilter() {
  const storage::resource_lock loading(storage::lock_kind::kernel_module, "br_netfilter",
                                       storage::program_lock_timeout);
  MUSTER_TRY(loading);
  const std::string switches = "bridge/bridge-nf-call-";
  if (host_net::sysctl({}, switches + "iptables")) return ok();
  if (auto loaded = host_net::run({}, {"modprobe", "br_netfilter"}); !loaded)
    return fail(errc::refused,
                "security.acls needs the kernel module br_netfilter: " + loaded.error().detail);
  // Loading the module enables these sysctls for all bridges, so disable them again.
  for (const char* tables : {"iptables", "ip6tables", "arptables"})
    MUSTER_TRY(host_net::set_sysctl({}, switches + tables, "0"));
  return ok();
}

}  // namespace muster::networks
