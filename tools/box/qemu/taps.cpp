#include "tools/box/qemu/taps.hpp"

#include "actors/host/instance_devices/device_rules.hpp"
#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/instance_devices/interfaces.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "schemas/box/nic_text.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/devices/borrowed_interface.hpp"
#include "tools/box/devices/nics.hpp"
#include "tools/box/devices/routed_nics.hpp"

#include <fcntl.h>
#include <filesystem>
#include <linux/if_tun.h>
#include <net/if.h>
#include <sstream>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

namespace muster::instances::vms {

namespace {

constexpr std::string_view undo_start = "tap-undo.";

std::string undo_name(const std::string& device) {
  return std::string(undo_start) + sha256_hex(device).substr(0, 16);
}

/// Begins the names of the files that record macvtap interfaces, which outlive QEMU.
constexpr std::string_view macvtap_start = "macvtap.";

std::string macvtap_record(const std::string& device) {
  return std::string(macvtap_start) + sha256_hex(device).substr(0, 16);
}

/// Opens the queues through a temporary device file, because /dev/tapINDEX may belong to an
/// interface with the same index in another network namespace.
status open_macvtap_queues(const nic& n, std::uint64_t count,
                           std::deque<storage::descriptor>& queues) {
  const auto number = storage::read_file("/sys/class/net/" + n.host_name + "/macvtap/tap" +
                                         std::to_string(interface_index({}, n.host_name)) + "/dev");
  MUSTER_TRY(number);
  unsigned major_number = 0;
  unsigned minor_number = 0;
  char colon = 0;
  std::istringstream(*number) >> major_number >> colon >> minor_number;
  const auto file = "/dev/." + n.host_name;
  ::unlink(file.c_str());
  if (::mknod(file.c_str(), S_IFCHR | 0600, makedev(major_number, minor_number)) != 0)
    return errno_failure("create " + file);
  status opened = ok();
  while (opened && queues.size() < count)
    if (queues.emplace_back(::open(file.c_str(), O_RDWR | O_CLOEXEC)).fd < 0)
      opened = errno_failure("open the interface " + n.host_name);
  ::unlink(file.c_str());
  return opened;
}

status open_macvtap(const virtual_machine& c, const nic& n, std::uint64_t count,
                    std::deque<storage::descriptor>& queues) {
  return run_steps({[&] { return prepare_vlan(n); },
                    [&] {
                      return storage::write_passing_file(
                          container_directory(c.data_dir, c.id) + "/" + macvtap_record(n.device),
                          n.host_name);
                    },
                    [&] { return delete_interface({}, n.host_name); },
                    [&] {
                      return host_net::add_link({}, n.host_name,
                                                {"link", parent_link(n), "address", n.hwaddr,
                                                 "type", "macvtap", "mode", link_mode_of(n)});
                    },
                    [&] { return open_macvtap_queues(n, count, queues); }});
}

status connect_macvtap(const nic& n) {
  // The interface has the guest's MAC address, so the host must not derive IPv6 addresses from it.
  if (const auto setting = "ipv6/conf/" + n.host_name + "/disable_ipv6";
      host_net::sysctl({}, setting))
    MUSTER_TRY(host_net::set_sysctl({}, setting, "1"));
  host_net::arguments settings{"address", n.hwaddr, "allmulticast", "on", "up"};
  if (n.mtu) settings.insert(settings.end(), {"mtu", std::to_string(*n.mtu)});
  settings.insert(settings.end(), {"type", "macvtap", "mode", link_mode_of(n)});
  return host_net::set_link({}, n.host_name, settings);
}

/// Calls `undo` with the content of each file whose name begins with `start`, and deletes the file
/// if that succeeds.
void undo_recorded(const std::string& directory, std::string_view start,
                   status (*undo)(const std::string&)) {
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(directory, failed))
    if (entry.path().filename().string().starts_with(start))
      if (const auto text = storage::read_file(entry.path()); text && undo(*text))
        ::unlink(entry.path().c_str());
}

status connect_by_routes(const virtual_machine& c, const nic& n) {
  if (const auto entries = proxy_entries_of(n); !entries.empty())
    MUSTER_TRY(storage::write_passing_file(
        container_directory(c.data_dir, c.id) + "/" + undo_name(n.device), entries));
  if (n.type == nic_type::overlay) return route_to_tap(c, n);
  return run_steps({[&] { return mark_host_interface(c.uuid, n); }, [&] { return prepare_vlan(n); },
                    [&] { return apply_filter(c, n); }, [&] { return route_to_tap(c, n); }});
}

/// Returns the MTU for a tap on a bridge. The configured values take precedence over the bridge's
/// current MTU, because a new `bridge.mtu` may be applied to the bridge a moment later than to its
/// ports.
std::string mtu_of_port(const nic& n) {
  if (n.mtu || n.bridge_mtu) return nic_text::format(n.mtu ? n.mtu : n.bridge_mtu);
  const auto bridge = read_interface_settings(n.link);
  return bridge ? bridge->mtu : "1500";
}

status connect_to_bridge(const virtual_machine& c, const nic& n) {
  host_net::arguments settings{"mtu", mtu_of_port(n)};
  if (!n.link.empty()) settings.insert(settings.end(), {"master", n.link});
  return run_steps({[&] { return mark_host_interface(c.uuid, n); }, [&] { return prepare_vlan(n); },
                    [&] { return host_net::set_link({}, n.host_name, settings); },
                    [&] { return configure_bridge_port(n); }, [&] { return apply_filter(c, n); },
                    [&] { return host_net::set_link({}, n.host_name, {"up"}); }});
}

}  // namespace

status open_tap(const virtual_machine& c, const nic& n, std::uint64_t count,
                std::deque<storage::descriptor>& queues) {
  if (n.type == nic_type::macvlan) return open_macvtap(c, n, count, queues);
  if (n.type != nic_type::veth && !is_routed_nic(n))
    return fail(errc::refused, "virtual machines do not support NICs of type " +
                                   nic_text::format(n.type) + " yet");
  MUSTER_TRY(check_name_is_free(c.uuid, n));
  MUSTER_TRY(is_routed_nic(n) ? check_routed_nic(c, n) : ok());
  // A tap belongs to the namespace in which its descriptor was opened.
  return host_side_of(c, n).enter([&]() -> status {
    for (std::uint64_t queue = 0; queue < count; ++queue) {
      const int fd = queues.emplace_back(::open("/dev/net/tun", O_RDWR | O_CLOEXEC)).fd;
      ifreq request{};
      n.host_name.copy(request.ifr_name, sizeof request.ifr_name - 1);
      request.ifr_flags =
          static_cast<short>(IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | (queue == 0 ? IFF_TUN_EXCL : 0) |
                             (count > 1 ? IFF_MULTI_QUEUE : 0));
      if (fd < 0 || ::ioctl(fd, TUNSETIFF, &request) != 0)
        return errno_failure("create the interface " + n.host_name + " with /dev/net/tun");
    }
    return ok();
  });
}

status connect_tap(const virtual_machine& c, const nic& n) {
  auto connected = n.type == nic_type::macvlan ? connect_macvtap(n)
                   : is_routed_nic(n)          ? connect_by_routes(c, n)
                                               : connect_to_bridge(c, n);
  const bool has_settings =
      n.ingress.rate != 0 || n.egress.rate != 0 || n.queue || !n.qdisc.empty();
  return connected && has_settings ? apply_tap_settings(c, n) : connected;
}

status disconnect_tap(const virtual_machine& c, const nic& n) {
  const auto where = host_side_of(c, n);
  // The kernel removes the routes and neighbours of an interface that goes down.
  MUSTER_TRY(host_net::set_link(where, n.host_name, {"down", "nomaster"}));
  MUSTER_TRY(host_net::run_ip(where, {"addr", "flush", "dev", n.host_name}));
  if (n.type != nic_type::macvlan) clean_up_taps(container_directory(c.data_dir, c.id), n.device);
  return ok();
}

status move_tap(const virtual_machine& c, const nic& was, const nic& n) {
  if ((was.type == nic_type::macvlan || n.type == nic_type::macvlan) &&
      (was.type != n.type || was.link != n.link))
    return fail(errc::refused,
                "a macvlan NIC of a running VM cannot change its type or parent: remove the device "
                "and add it again");
  const auto router = [&](const nic& of) {
    return of.type == nic_type::overlay ? router_of(c.data_dir, of.link) : std::string{};
  };
  const bool is_moved = router(was) != router(n);
  const bool is_renamed = was.host_name != n.host_name;
  MUSTER_TRY(is_routed_nic(n) ? check_routed_nic(c, n) : ok());
  MUSTER_TRY(is_renamed ? check_name_is_free(c.uuid, n) : ok());
  if (auto done = disconnect_tap(c, was); !done || (!is_moved && !is_renamed)) return done;
  const storage::descriptor host(::open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC));
  const auto host_path = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(host.fd);
  host_net::arguments settings{"name", n.host_name};
  if (is_moved)
    settings.insert(settings.end(), {"netns", router(n).empty() ? host_path : router(n)});
  return host_net::set_link(host_side_of(c, was), was.host_name, settings);
}

status apply_tap_settings(const virtual_machine& c, const nic& n) {
  const bool is_port = n.type == nic_type::veth;
  const interface_settings sizes{
      {}, is_port ? mtu_of_port(n) : "", std::to_string(n.queue.value_or(1000))};
  return run_steps(
      {[&] { return n.type != nic_type::overlay ? apply_filter(c, n) : ok(); },
       [&] { return apply_interface_settings(host_side_of(c, n), n.host_name, sizes); },
       [&] { return hold_to_rates(c, n); }});
}

void clean_up_taps(const std::string& directory, const std::string& device) {
  // Rules and entries that cannot be removed stay recorded, and are removed when the VM stops or
  // starts.
  if (device.empty())
    remove_all_device_rules(directory, device_rules::kind::filter);
  else
    ignore_error(remove_device_rules(directory, device_rules::kind::filter, device),
                 "the rules stay recorded until the VM stops or starts");
  undo_recorded(directory, device.empty() ? std::string(undo_start) : undo_name(device),
                remove_proxy_entries);
  undo_recorded(directory, device.empty() ? std::string(macvtap_start) : macvtap_record(device),
                [](const std::string& name) { return delete_interface({}, name); });
}

}  // namespace muster::instances::vms
