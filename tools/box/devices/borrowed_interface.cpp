#include "tools/box/devices/borrowed_interface.hpp"

#include "actors/host/instance_devices/vlans.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <net/if.h>
#include <sstream>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* lent_name = "lent.";
/// Name prefix of the bind mount that pins the network namespace that holds a host interface which
/// was lent to a container.
constexpr const char* held_name = "held.";

std::string borrowed_interface_file(const container& c, const std::string& device) {
  return container_directory(c.data_dir, c.id) + "/" + lent_name + device;
}

/// The state of a host interface before it was lent to a container. The container can rename the
/// interface and give the old name to another one, so the interface is identified by its interface
/// indexes.
struct borrowed_interface {
  std::string name;
  interface_settings was;
  unsigned index = 0;  ///< the interface's index on the host; 0 in records of earlier releases
  bool is_hardware = false;
  unsigned inside = 0;  ///< index inside the container; 0: not known yet
};

/// Reads the record of a lent interface. The name is empty if there is no record.
borrowed_interface read_borrowed_interface(const std::string& file) {
  const auto text = storage::read_file(file);
  borrowed_interface all;
  std::string kind;
  std::istringstream(text ? *text : std::string{}) >> all.name >> all.was.hwaddr >> all.was.mtu >>
      all.was.queue >> all.index >> kind >> all.inside;
  all.is_hardware = kind == "hardware";
  return all;
}

/// Returns the interface's current name inside the container.
/// @errors errc::refused: the interface is no longer there
result<std::string> name_in_container(const borrowed_interface& link, const netns& network) {
  const auto all = host_net::links(network);
  MUSTER_TRY(all);
  for (const auto& one : *all)  // only virtual interfaces have a kind
    if (one.index == link.inside && (!link.is_hardware || one.kind.empty())) return one.name;
  return fail(errc::refused,
              "cannot find the interface " + link.name +
                  " in the instance: it returns to the host when the instance stops");
}

/// Moves the interface `name` from `network` to the host, and renames it to `as`.
status move_to_host(const std::string& name, const netns& network, const std::string& as) {
  MUSTER_TRY(host_net::set_link(network, name, {"down"}));
  // This process is inside the container's namespace while `ip` runs, so its pid cannot identify
  // the host's namespace. An open descriptor is used instead.
  const storage::descriptor host(::open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC));
  const auto host_file = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(host.fd);
  return host_net::set_link(network, name, {"name", as, "netns", host_file});
}

/// Moves the interface back to the host if it is still in the container's network namespace, which
/// the bind mount `held` keeps alive. Then removes that bind mount.
void unpin_network_namespace(const borrowed_interface& link, const std::string& held) {
  if (::access(held.c_str(), F_OK) != 0) return;
  if (const auto name = name_in_container(link, netns(held)))
    ignore_error(move_to_host(*name, netns(held), link.name),
                 "the kernel returns a physical interface when its namespace is deleted");
  ::umount2(held.c_str(), MNT_DETACH);
  ::unlink(held.c_str());
}

std::string pinned_namespace_path(const std::string& lent) {
  const auto slash = lent.rfind('/') + 1;
  return lent.substr(0, slash) + held_name + lent.substr(slash + std::strlen(lent_name));
}

/// Gives an interface that was lent to a container its original name and settings back, and deletes
/// its record `file`. The interface may still have the name that it had in the container.
void restore_interface(const std::string& file) {
  const auto link = read_borrowed_interface(file);
  unpin_network_namespace(link, pinned_namespace_path(file));
  char now[IF_NAMESIZE] = "";
  if (link.index != 0 && ::if_indextoname(link.index, now) != nullptr && now != link.name)
    ignore_error(run_steps({[&] { return host_net::set_link({}, now, {"down"}); },
                            [&] { return host_net::set_link({}, now, {"name", link.name}); }}),
                 "the container must stop even if the name cannot be restored");
  if (!link.name.empty())
    ignore_error(apply_interface_settings({}, link.name, link.was),
                 "the container must stop even if the settings cannot be restored");
  ::unlink(file.c_str());
}

}  // namespace

std::optional<interface_settings> read_interface_settings(const std::string& link) {
  const storage::descriptor any(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifreq about{};
  link.copy(about.ifr_name, IFNAMSIZ - 1);
  interface_settings all;
  if (::ioctl(any.fd, SIOCGIFHWADDR, &about) != 0) return std::nullopt;
  char text[18];
  const auto* a = reinterpret_cast<const unsigned char*>(about.ifr_hwaddr.sa_data);
  (void)std::snprintf(text, sizeof text, "%02x:%02x:%02x:%02x:%02x:%02x", a[0], a[1], a[2], a[3],
                      a[4], a[5]);
  all.hwaddr = text;
  if (::ioctl(any.fd, SIOCGIFMTU, &about) == 0) all.mtu = std::to_string(about.ifr_mtu);
  if (::ioctl(any.fd, SIOCGIFTXQLEN, &about) == 0) all.queue = std::to_string(about.ifr_qlen);
  return all;
}

status apply_interface_settings(const netns& where, const std::string& name,
                                const interface_settings& to) {
  host_net::arguments all;
  for (const auto& [key, value] :
       {std::pair{"address", to.hwaddr}, {"mtu", to.mtu}, {"txqueuelen", to.queue}})
    if (!value.empty()) all.insert(all.end(), {key, value});
  return all.empty() ? ok() : host_net::set_link(where, name, all);
}

status record_borrowed_interface(const container& c, const nic& n) {
  const auto now = n.type == nic_type::physical ? read_interface_settings(n.link) : std::nullopt;
  const auto file = borrowed_interface_file(c, n.device);
  if (!now || ::access(file.c_str(), F_OK) == 0) return ok();
  const auto link = read_interface({}, n.link);
  const bool is_hardware = link && link->kind.empty();
  return storage::write_passing_file(file, n.link + " " + now->hwaddr + " " + now->mtu + " " +
                                               now->queue + " " +
                                               std::to_string(::if_nametoindex(n.link.c_str())) +
                                               (is_hardware ? " hardware" : " made") + "\n")
      .context("Failed to record the settings of the host's interface " + n.link);
}

interface_settings original_settings(const container& c, const nic& n) {
  return read_borrowed_interface(borrowed_interface_file(c, n.device)).was;
}

status return_interface_to_host(const container& c, const nic& n, pid_t init) {
  const auto file = borrowed_interface_file(c, n.device);
  const auto link = read_borrowed_interface(file);
  const auto name = link.inside == 0 ? n.name : name_in_container(link, netns::of_process(init));
  MUSTER_TRY(name);
  auto back = move_to_host(*name, netns::of_process(init), link.name.empty() ? n.link : link.name);
  MUSTER_TRY(back);
  restore_interface(file);
  return link.name.empty() ? ok() : delete_exclusive_vlan(link.name);
}

void record_container_ifindex(const container& c, const nic& n, pid_t init) {
  const auto file = borrowed_interface_file(c, n.device);
  const auto noted = storage::read_file(file);
  const auto index = interface_index(netns::of_process(init), n.name);
  if (noted && index != 0 && read_borrowed_interface(file).inside == 0)
    ignore_error(storage::write_passing_file(file, noted->substr(0, noted->find('\n')) + " " +
                                                       std::to_string(index) + "\n"),
                 "a physical interface still returns to the host when the container stops");
}

void pin_network_namespace(const container& c, const nic& n, pid_t init) {
  const auto held = pinned_namespace_path(borrowed_interface_file(c, n.device));
  const storage::descriptor made(::open(held.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  (void)!::mount(netns::of_process(init).file().c_str(), held.c_str(), nullptr, MS_BIND, nullptr);
}

void return_interface_after_reboot(const container& c, const nic& n) {
  if (const auto file = borrowed_interface_file(c, n.device);
      ::access(pinned_namespace_path(file).c_str(), F_OK) == 0)
    restore_interface(file);
}

void return_all_interfaces(const container& c) {
  std::error_code none;
  for (const auto& file :
       std::filesystem::directory_iterator(container_directory(c.data_dir, c.id), none))
    if (file.path().filename().string().starts_with(lent_name)) {
      const auto name = read_borrowed_interface(file.path()).name;
      restore_interface(file.path());
      if (!name.empty())
        ignore_error(delete_exclusive_vlan(name), "the next start reuses the VLAN");
    }
}

}  // namespace muster::instances
