#include "actors/host/instance_devices/host_interface.hpp"

#include "actors/host/instance_devices/interfaces.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/threads/waits.hpp"

#include <chrono>

namespace muster::instances {

namespace {

using namespace std::chrono_literals;
/// How long to wait for the kernel to remove a container's interfaces, which it does shortly after
/// the container has stopped.
constexpr auto gone_within = 1s;
constexpr auto try_every = 10ms;

std::string ownership_mark(const std::string& uuid, const nic& n) {
  return "muster " + uuid + "/" + n.device;
}

/// Returns the interface alias that marks a NIC's host-side interface as belonging to the instance,
/// cut to the kernel's length limit.
std::string ownership_alias(const std::string& uuid, const nic& n) {
  constexpr std::size_t alias_max = 255;
  return ownership_mark(uuid, n).substr(0, alias_max);
}

}  // namespace

bool is_generated_name(const std::string& host_name) {
  constexpr std::string_view digits = "0123456789abcdef";
  const std::size_t at = host_name.starts_with("veth") ? 4 : 3;
  return (at == 4 || host_name.starts_with("inc")) && host_name.size() == (at == 4 ? 12 : 13) &&
         host_name.find_first_not_of(digits, at) == std::string::npos;
}

bool is_named_by_address(const std::string& host_name) {
  return is_generated_name(host_name) && host_name.starts_with("inc");
}

std::string initial_name(const std::string& uuid, const nic& n) {
  return is_generated_name(n.host_name) ? n.host_name
                                        : "veth" + sha256_hex(ownership_mark(uuid, n)).substr(0, 8);
}

std::string generate_host_name(const std::string& uuid, const nic& n, bool by_address) {
  if (!by_address) return "veth" + sha256_hex(uuid + "/" + n.device).substr(8, 8);
  auto digits = text_rules::lower(n.hwaddr);
  std::erase(digits, ':');
  return "inc" + digits.substr(2);  // an interface name has at most 15 characters
}

std::set<std::string> possible_host_names(const std::string& uuid, const nic& n) {
  return {n.host_name, initial_name(uuid, n), generate_host_name(uuid, n, false),
          generate_host_name(uuid, n, true)};
}

bool owns_host_interface(const std::string& uuid, const nic& n) {
  if (is_generated_name(n.host_name)) return true;
  const auto end = read_interface({}, n.host_name);
  if (!end) return false;
  if (!end->alias.empty() || n.link.empty()) return end->alias == ownership_alias(uuid, n);
  // Earlier releases did not mark interfaces with an alias, so an interface without one counts as
  // the container's if it is a port of the NIC's bridge.
  return end->master != 0 && end->master == interface_index({}, n.link);
}

bool provably_owns_host_interface(const std::string& uuid, const nic& n) {
  if (is_generated_name(n.host_name)) return true;
  const auto end = read_interface({}, n.host_name);
  return end && end->alias == ownership_alias(uuid, n);
}

status check_name_is_free(const std::string& uuid, const nic& n) {
  if ((n.type != nic_type::veth && n.type != nic_type::routed) || is_generated_name(n.host_name))
    return ok();
  const auto end = std::chrono::steady_clock::now() + gone_within;
  for (;;) {
    const auto there = read_interface({}, n.host_name);
    if (!there) return there.error().code == errc::not_found ? ok() : status(there.error());
    if (!there->alias.starts_with("muster ") || std::chrono::steady_clock::now() > end)
      return fail(errc::refused, "device \"" + n.device + "\": an interface named " + n.host_name +
                                     " already exists on this server: choose another host_name");
    if (there->alias == ownership_alias(uuid, n))  // left over from a stopped container
      return delete_interface({}, n.host_name);
    storage::pause(try_every, "the removal of the interface " + n.host_name);
  }
}

status mark_host_interface(const std::string& uuid, const nic& n) {
  return is_generated_name(n.host_name)
             ? ok()
             : host_net::set_link({}, n.host_name, {"alias", ownership_alias(uuid, n)});
}

status rename_host_interface(const std::string& uuid, const nic& was, const nic& n) {
  MUSTER_TRY(check_name_is_free(uuid, n));
  if (host_net::set_link({}, was.host_name, {"name", n.host_name}))
    return mark_host_interface(uuid, n);
  // Older kernels cannot rename an interface that is up.
  MUSTER_TRY(host_net::set_link({}, was.host_name, {"down"}));
  const auto named = host_net::set_link({}, was.host_name, {"name", n.host_name});
  auto up = host_net::set_link({}, named ? n.host_name : was.host_name, {"up"});
  MUSTER_TRY(named);
  MUSTER_TRY(mark_host_interface(uuid, n));
  return up;
}

}  // namespace muster::instances
