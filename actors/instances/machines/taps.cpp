#include "actors/instances/machines/taps.hpp"

#include "actors/instances/devices/ends/host_end.hpp"
#include "actors/instances/devices/ends/link_commands.hpp"
#include "actors/instances/devices/held_filter.hpp"
#include "actors/instances/devices/nic_scripts.hpp"
#include "actors/instances/devices/nics.hpp"
#include "actors/instances/devices/routed.hpp"
#include "actors/instances/devices/vlans.hpp"
#include "actors/instances/devices/wires.hpp"
#include "actors/instances/machines/machine_files.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

#include <fcntl.h>
#include <filesystem>
#include <linux/if_tun.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>

namespace muster::instances::machines {

namespace {

constexpr const char* tap_shell = "PATH=/usr/sbin:/usr/bin:/sbin:/bin\n";
constexpr std::string_view undo_start = "tap-undo.";

std::string undo_name(const std::string& device) {
  return std::string(undo_start) + sha256_hex(device).substr(0, 16);
}

status connect_by_script(const container& c, const nic& n) {
  const auto s = n.type == wire_type ? wire_script(c, n) : routed_script(n);
  if (!s.undo.empty())
    if (auto noted = storage::write_passing_file(
            container_directory(c.data_dir, c.id) + "/" + undo_name(n.device), tap_shell + s.undo);
        !noted)
      return noted;
  const auto end = n.type == wire_type ? "address " + n.gate + " mtu 65000" : s.of_end;
  const command_words command{"sh", "-ec",
                              tap_shell + ("cd /proc/sys/net\n" + s.settings) +
                                  "ip -batch - <<'END'\nlink set dev " + n.host_name + " " + end +
                                  " up\n" + s.outside + "END\n"};
  return s.network.empty() ? run(command) : run_in(s.network, command);
}

status connect_to_bridge(const container& c, const nic& n) {
  mark_end(c.uuid, n);
  const auto above = n.link.empty() ? std::string{} : "/sys/class/net/" + n.link + "/mtu";
  const auto usual = storage::read_file(above);
  const auto mtu = !n.mtu.empty() ? n.mtu : usual ? usual->substr(0, usual->find('\n')) : "1500";
  command_words set{"ip", "link", "set", "dev", n.host_name, "mtu", mtu};
  if (!n.link.empty()) set.insert(set.end(), {"master", n.link});
  return in_turn({[&] { return prepare_vlan(n); }, [&] { return run(set); },
                  [&] { return join_vlan(n); }, [&] { return hold_filter(c, n); },
                  [&] {
                    return run({"ip", "link", "set", "dev", n.host_name, "up"});
                  }});
}

}  // namespace

result<int> open_tap(const container& c, const nic& n) {
  if (n.type != "veth" && !has_script(n))
    return fail(errc::refused, "virtual machines have no interfaces of type " + n.type + " yet");
  if (auto free = check_name_is_free(c.uuid, n); !free) return free.error();
  const auto router = n.type == wire_type ? router_of(c.data_dir, n.link) : "/proc/self/ns/net";
  if (!is_network(router))
    return fail(errc::unavailable,
                "the network \"" + n.link + "\" is not there yet on this member");
  // A tap belongs to the namespace in which its descriptor was opened.
  const storage::descriptor here(::open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC));
  const storage::descriptor there(::open(router.c_str(), O_RDONLY | O_CLOEXEC));
  if (::setns(there.fd, CLONE_NEWNET) != 0) return cannot("enter " + router);
  storage::descriptor tap(::open("/dev/net/tun", O_RDWR | O_CLOEXEC));
  ifreq wish{};
  n.host_name.copy(wish.ifr_name, sizeof wish.ifr_name - 1);
  wish.ifr_flags = static_cast<short>(IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | IFF_TUN_EXCL);
  const auto made = tap.fd >= 0 && ::ioctl(tap.fd, TUNSETIFF, &wish) == 0
                        ? ok()
                        : cannot("make the interface " + n.host_name + " with /dev/net/tun");
  if (::setns(here.fd, CLONE_NEWNET) != 0) return cannot("leave " + router);
  return made ? result<int>(std::exchange(tap.fd, -1)) : made.error();
}

status connect_tap(const container& c, const nic& n) {
  auto connected = has_script(n) ? connect_by_script(c, n) : connect_to_bridge(c, n);
  return connected && !(n.ingress + n.egress + n.queue).empty() ? tune_tap(c, n) : connected;
}

status tune_tap(const container& c, const nic& n) {
  const command_words queue{
      "ip", "link", "set", "dev", n.host_name, "txqueuelen", n.queue.empty() ? "1000" : n.queue};
  return in_turn({[&] { return n.type == "veth" ? hold_filter(c, n) : ok(); },
                  [&] {
                    return n.type == wire_type ? run_in(router_of(c.data_dir, n.link), queue)
                                               : run(queue);
                  },
                  [&] { return hold_to_rates(c, n); }});
}

void forget_taps(const std::string& directory, const std::string& device) {
  if (device.empty())
    end_filters(directory);
  else
    end_filter(directory, device);
  const auto start = device.empty() ? std::string(undo_start) : undo_name(device);
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(directory, failed))
    if (entry.path().filename().string().starts_with(start) && run({"sh", entry.path()}))
      ::unlink(entry.path().c_str());
}

}  // namespace muster::instances::machines
