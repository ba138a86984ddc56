#include "actors/workflows/failover/host_checks.hpp"

#include "actors/host/instance_devices/proxy_address.hpp"
#include "actors/host/personalities.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/host/process/process.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "actors/reconcile/key_combinations.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace muster::failover {

namespace {

/// Binds a socket to the address without listening, and returns errno, or 0 on success. Because of
/// SO_REUSEADDR, this test does not prevent a real TCP listener from binding the port at the same
/// time.
int bind_error(const instances::proxy_address& at, std::uint16_t port) {
  const bool is_udp = at.how == instances::proxy_address::kind::udp;
  const int fd = ::socket(at.is_v6() ? AF_INET6 : AF_INET,
                          (is_udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const int on = 1;
  if (!is_udp) ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in6 v6{};
  v6.sin6_family = AF_INET6;
  v6.sin6_port = htons(port);
  std::memcpy(&v6.sin6_addr, at.address->bytes.data(), sizeof v6.sin6_addr);
  sockaddr_in v4{};
  v4.sin_family = AF_INET;
  v4.sin_port = htons(port);
  std::memcpy(&v4.sin_addr, &at.address->bytes[sizeof v6.sin6_addr - sizeof v4.sin_addr],
              sizeof v4.sin_addr);
  const int failed = at.is_v6() ? ::bind(fd, reinterpret_cast<const sockaddr*>(&v6), sizeof v6)
                                : ::bind(fd, reinterpret_cast<const sockaddr*>(&v4), sizeof v4);
  const int error = failed != 0 ? errno : 0;
  ::close(fd);
  return error;
}

std::string proxy_obstacle(const instances::proxy& device) {
  constexpr std::size_t probed_ports_max = 1024;  // bounds the work that one device causes
  if (device.listens_inside || device.is_nat) return {};
  const auto at = instances::parse_proxy_address(device.listen);
  if (!at)
    return "the proxy device " + in_quotes(device.device) + " is invalid: " + at.error().detail;
  if (!at->address) {
    const auto directory = std::filesystem::path(at->host).parent_path().string();
    if (!at->host.starts_with('/') || ::access(directory.c_str(), F_OK) == 0) return {};
    return "it lacks the directory " + directory + " for the proxy device " +
           in_quotes(device.device);
  }
  for (std::size_t n = 0; n < std::min(at->ports.size(), probed_ports_max); ++n)
    if (const int error = bind_error(*at, at->ports[n]); error != 0)
      return "the proxy device " + in_quotes(device.device) + " cannot listen on " + at->host +
             " port " + std::to_string(at->ports[n]) + " there: " + std::strerror(error);
  return {};
}

std::string nic_obstacle(const state_view& s, const instance& i, const instances::nic& device) {
  for (const auto& name : {device.ipv4_tables.vrf, device.ipv6_tables.vrf})
    if (!name.empty() && ::if_nametoindex(name.c_str()) == 0)
      return "it lacks the VRF " + in_quotes(name) + " for the device " + in_quotes(device.device);
  const auto link = device.vlan ? device.vlan->parent : device.link;
  if (device.type == instances::nic_type::overlay || link.empty() ||
      ::if_nametoindex(link.c_str()) != 0)
    return {};
  if (device.type == instances::nic_type::veth && find_network(s, i.head.project, link))
    return {};  // managed networks are checked in the cluster state
  return "it lacks the interface " + in_quotes(link) + " for the device " +
         in_quotes(device.device);
}

std::string ceph_obstacle(const instances::disk& device) {
  const auto cluster = device.options.substr(0, device.options.find(','));
  const auto file = "/etc/ceph/" + (cluster.empty() ? "ceph" : cluster) + ".conf";
  const auto purpose = " for the device " + in_quotes(device.device);
  if (::access(file.c_str(), R_OK) != 0) return "it lacks " + file + purpose;
  return host::has_program("rbd") ? "" : "it lacks the package ceph-common" + purpose;
}

std::string disk_obstacle(const instances::disk& device) {
  if (device.is_required && is_ceph_source(device.host_path)) return ceph_obstacle(device);
  const bool has_numbers = device.node && device.node->has_numbers();
  if (!device.is_required || has_numbers || !device.directory.empty() ||
      !device.host_path.starts_with('/') || ::access(device.host_path.c_str(), F_OK) == 0)
    return {};
  return "it lacks " + device.host_path + " for the device " + in_quotes(device.device);
}

/// Has liblxc read a line of configuration in the helper program, as at the start of a container.
/// A slow host is no defect.
status try_helper(box::name_pairs lines) {
  const auto tried = box::run(box::check_lxc_config{std::move(lines)}, std::chrono::seconds(10));
  return !tried && tried.error().code == errc::timed_out ? ok() : tried;
}

}  // namespace

std::optional<host_defect> find_host_defect() {
  constexpr const char* lxc_defaults = "/usr/share/lxc/config/common.conf";
  if (const auto configured = try_helper({{"lxc.include", lxc_defaults}}); !configured) {
    if (const auto runs = try_helper({}); !runs) {
      // The helper cannot report that a library is damaged.
      const auto lxc =
          host::run_program({"lxc-start", "--version"}, std::chrono::seconds(10), "lxc");
      return host_defect{true, "the program muster-box does not run: " +
                                   (lxc ? runs.error() : lxc.error()).detail};
    }
    return host_defect{false, std::string("liblxc cannot read ") + lxc_defaults};
  }
  if (int most = 0; std::ifstream("/proc/sys/user/max_user_namespaces") >> most && most == 0)
    return host_defect{false, "user.max_user_namespaces is 0"};
  return std::nullopt;
}

std::string cgroup_caveat() {
  const bool has_cgroups = std::ranges::any_of(
      std::array{"/sys/fs/cgroup/cgroup.procs", "/sys/fs/cgroup/pids", "/sys/fs/cgroup/devices"},
      [](const char* path) { return ::access(path, F_OK) == 0; });
  return has_cgroups ? ""
                     : "it has no cgroup file system at /sys/fs/cgroup, so it enforces no limits";
}

std::string host_caveat(const state_view& s, const instance& i) {
  const auto devices = expand(s, i).devices;
  for (const auto& [name, device] : devices) {
    if (value_in(device, "type") != "proxy" || !units::is_true(value_in(device, "nat"))) continue;
    const auto at = instances::parse_proxy_address(value_in(device, "listen"));
    if (at && at->address && bind_error(*at, 0) == EADDRNOTAVAIL)
      return "it lacks the address " + at->host + " of the proxy device " + in_quotes(name);
  }
  return {};
}

std::string host_obstacle(const workflows::context& ctx, const state_view& s, instance i) {
  if (is_machine(i))
    if (const auto runs = instances::vms::check_qemu(); !runs)
      return "it runs no virtual machines: " + runs.error().detail;
  if (architectures::is_personality(i.architecture) &&
      std::ranges::count(host::supported_architectures(), i.architecture) == 0)
    return "it cannot run the architecture " + i.architecture;
  i.owner = ctx.server().self();
  auto box = instances::container_of(s, i, ctx.server().data_dir());
  if (auto valid = instances::check_key_combinations(box.config, box.is_machine()); !valid)
    return "the instance cannot start: " + valid.error().detail;
  if (is_machine(i) && !instances::vms::qemu_of(box)) {
    const auto check = [&]() -> status {
      MUSTER_TRY(instances::vms::check_host_provides(instances::virtual_machine(box)));
      return instances::vms::choose_cpu(s, i, box);
    };
    if (const auto provided = check(); !provided) return provided.error().detail;
  }
  for (const auto& device : box.nics)
    if (auto why = nic_obstacle(s, i, device); !why.empty()) return why;
  for (const auto& device : box.disks)
    if (auto why = disk_obstacle(device); !why.empty()) return why;
  for (const auto& device : box.proxies)
    if (auto why = proxy_obstacle(device); !why.empty()) return why;
  return {};
}

}  // namespace muster::failover
