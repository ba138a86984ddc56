#include "actors/host/instance_devices/device_rules.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/instance_devices/interfaces.hpp"
#include "actors/host/instance_devices/nic_filter.hpp"
#include "actors/host/instance_devices/proxy_address.hpp"
#include "actors/host/net/connections.hpp"
#include "schemas/basic/quotes.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <set>
#include <sys/file.h>

namespace muster::instances {

namespace {

using rules_kind = device_rules::kind;

std::string rules_file_start(rules_kind of) {
  return of == rules_kind::filter ? "filter." : "forward.";
}

std::string rules_file(const std::string& directory, rules_kind of, const std::string& device) {
  return directory + "/" + rules_file_start(of) + device;
}

/// Reads the stored rules of a device. The file's first line is `device_rules::subject`; the rest
/// is the nft commands.
std::optional<device_rules> read_rules(const std::string& directory, rules_kind of,
                                       const std::string& device) {
  const auto text = storage::read_file(rules_file(directory, of, device));
  if (!text) return std::nullopt;
  const auto end = std::min(text->find('\n'), text->size());
  return device_rules{of, device, text->substr(0, end),
                      text->substr(std::min(end + 1, text->size()))};
}

std::string table_deletion(const host_net::table_name& table) {
  const auto name = table.family + " " + table.name;
  return "add table " + name + "\ndelete table " + name + "\n";
}

host_net::table_name priority_table(const std::string& directory, const std::string& device) {
  return {"inet", "muster_" + sha256_hex(directory + "/" + device).substr(0, 12)};
}

/// Returns the commands that set the priority of the NIC's packets when the host routes them, which
/// resets the priority that the bridge has set.
std::string priority_commands(const container& c, const nic& n) {
  const auto hwaddr = net::mac_address::parse(n.hwaddr);
  const auto interface = net::interface_name::parse(
      n.type == nic_type::veth && !n.link.empty() ? n.link : n.host_name);
  if (!n.priority || !hwaddr || !interface) return {};
  const auto table = priority_table(container_directory(c.data_dir, c.id), n.device);
  return table_deletion(table) + "table inet " + table.name +
         " {\nchain routed { type filter hook forward priority mangle;\niifname " +
         in_quotes(interface->text()) + " ether saddr " + hwaddr->text() + " meta priority set " +
         std::to_string(*n.priority) + "\n}\n}\n";
}

bool sets_priority(const device_rules& rules) {
  return rules.commands.find("meta priority") != std::string::npos;
}

/// Returns the nft commands that delete the rules. Returns no commands for a NIC filter whose label
/// (the suffix of its chain names) is invalid. An earlier release may have stored such a label,
/// although nftables never accepted it.
std::string rules_deletion(const std::string& directory, const device_rules& rules) {
  if (rules.of == rules_kind::forward) return table_deletion(table_of(directory, rules));
  if (!is_filter_label(rules.subject)) return {};
  return filter_deletion(rules.subject) +
         (sets_priority(rules) ? table_deletion(priority_table(directory, rules.device)) : "");
}

/// The listen address, the target address and the port mapping of a proxy device with `nat`.
struct translation {
  net::transport protocol;
  net::address listen;
  net::address target;
  std::map<unsigned, unsigned> ports{};
};

result<translation> parse_translation(const std::string& listen, const std::string& connect) {
  MUSTER_TRY(check_proxy(listen, connect));
  const auto from = *parse_proxy_address(listen);
  const auto to = *parse_proxy_address(connect);
  if (!from.address || !to.address || from.is_v6() != to.is_v6())
    return fail(errc::bad_request,
                R"(With "nat" both addresses must have the same IP version and protocol)");
  const bool is_udp = from.how == proxy_address::kind::udp;
  translation t{is_udp ? net::transport::udp : net::transport::tcp, *from.address, *to.address};
  for (std::size_t i = 0; i < from.ports.size(); ++i)
    t.ports.try_emplace(from.ports[i], to.ports[to.ports.size() == 1 ? 0 : i]);
  return t;
}

bool is_wildcard(const net::address& address) { return address == net::address{address.family}; }

std::string nft_family_of(const net::address& address) { return address.is_v4() ? "ip" : "ip6"; }

/// Returns the nft match for the packets to a listen address. Loopback traffic cannot be forwarded.
std::string listen_match(const net::address& listen) {
  const auto field = nft_family_of(listen) + " daddr ";
  if (!is_wildcard(listen)) return field + listen.text();
  return field + (listen.is_v4() ? "!= 127.0.0.0/8" : "!= ::1") + " fib daddr type local";
}

/// Deletes the tracked UDP flows to a proxy device's listen address. A flow would otherwise keep
/// its first translation for as long as packets arrive, whatever the rules say.
status delete_flows(const device_rules& rules, bool keeps_correct_flows) {
  const auto space = rules.subject.find(' ');
  if (rules.of != rules_kind::forward || space == std::string::npos) return ok();
  const auto t = parse_translation(rules.subject.substr(0, space), rules.subject.substr(space + 1));
  MUSTER_TRY(t);
  if (t->protocol != net::transport::udp) return ok();
  std::set listened{t->listen};
  if (is_wildcard(t->listen)) {
    const auto own = host_net::addresses({});
    MUSTER_TRY(own);
    for (const auto& one : *own)
      if (one.value.host.family == t->listen.family) listened.insert(one.value.host);
  }
  return host_net::delete_tracked_connections({}, [&](const host_net::tracked_connection& flow) {
    const auto port = t->ports.find(flow.destination.port);
    return flow.protocol == t->protocol && listened.contains(flow.destination.address) &&
           port != t->ports.end() &&
           !(keeps_correct_flows && flow.target == host_net::endpoint{t->target, port->second});
  });
}

/// Returns the masquerade rules for hairpin NAT. A client on the instance's own bridge must get its
/// replies through the host, or the replies would not come from the address that the client
/// connected to.
std::string hairpin_rules(const container& c, const net::address& target) {
  const auto rest =
      nft_family_of(target) + " daddr " + target.text() + " ct status dnat masquerade\n";
  auto rules = nft_family_of(target) + " saddr " + target.text() + " " + rest;
  for (const auto& n : c.nics)
    if (const auto bridge = net::interface_name::parse(n.link); bridge && n.type == nic_type::veth)
      rules += "iifname " + in_quotes(bridge->text()) + " oifname " + in_quotes(bridge->text()) +
               " " + rest;
  return rules;
}

/// Enables hairpin mode on the instance's bridge ports if the firewall sees bridged packets. A
/// connection from the instance to its own proxy device then leaves by the port at which it
/// arrived.
status enable_hairpin(const container& c) {
  const auto sees_bridges = host_net::sysctl({}, "bridge/bridge-nf-call-iptables");
  if (!sees_bridges || *sees_bridges != "1") return ok();
  for (const auto& n : c.nics) {
    if (n.type != nic_type::veth || n.link.empty()) continue;
    const auto first = initial_name(c.uuid, n);
    const auto& port = interface_index({}, first) != 0 ? first : n.host_name;
    if (interface_index({}, port) == 0) continue;
    MUSTER_TRY(host_net::set_link({}, port, {"type", "bridge_slave", "hairpin", "on"}));
  }
  return ok();
}

status apply_rules(const container& c, const result<device_rules>& rules) {
  MUSTER_TRY(rules);
  const auto stored = stored_rules::lock(container_directory(c.data_dir, c.id));
  return stored ? stored->apply(*rules) : stored.error();
}

}  // namespace

result<stored_rules> stored_rules::lock(const std::string& directory) {
  stored_rules locked(directory, ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  while (locked.lock_->fd < 0 || ::flock(locked.lock_->fd, LOCK_EX) != 0)
    if (errno != EINTR)
      return fail(errno == ENOENT ? errc::not_found : errc::refused,
                  "Failed to lock " + directory + ": " + std::strerror(errno));
  return locked;
}

std::vector<device_rules> stored_rules::read(const std::string& directory) {
  std::vector<device_rules> all;
  std::error_code missing;
  for (std::filesystem::directory_iterator at(directory, missing), end; at != end;
       at.increment(missing))
    for (const auto of : {rules_kind::filter, rules_kind::forward})
      if (const auto name = at->path().filename().string(); name.starts_with(rules_file_start(of)))
        if (auto rules = read_rules(directory, of, name.substr(rules_file_start(of).size())))
          all.push_back(*std::move(rules));
  return all;
}

std::optional<device_rules> stored_rules::find(rules_kind of, const std::string& device) const {
  return read_rules(directory_, of, device);
}

status stored_rules::store(const device_rules& rules) const {
  // The name of the temporary file must not look like the rules file of another device.
  const auto next = directory_ + "/rules.next";
  const auto file = rules_file(directory_, rules.of, rules.device);
  MUSTER_TRY(storage::write_passing_file(next, rules.subject + "\n" + rules.commands));
  if (::rename(next.c_str(), file.c_str()) == 0) return ok();
  return fail(errc::refused, "Failed to write " + file + ": " + std::strerror(errno));
}

status stored_rules::apply(const device_rules& rules) const {
  const auto before = find(rules.of, rules.device);
  const bool leaves_rules = before && (before->subject != rules.subject || sets_priority(*before));
  MUSTER_TRY(store(rules));
  auto loaded = host_net::load_ruleset(
      {}, (leaves_rules ? rules_deletion(directory_, *before) : "") + rules.commands);
  if (loaded) return delete_misdirected_flows(rules);
  if (!before) ::unlink(rules_file(directory_, rules.of, rules.device).c_str());
  const auto restored = before ? store(*before) : ok();
  return restored ? loaded : restored;
}

status stored_rules::remove(rules_kind of, const std::string& device) const {
  const auto rules = find(of, device);
  if (!rules) return ok();
  MUSTER_TRY(host_net::load_ruleset({}, rules_deletion(directory_, *rules)));
  ::unlink(rules_file(directory_, of, device).c_str());
  return delete_flows(*rules, false);
}

host_net::table_name table_of(const std::string& directory, const device_rules& rules) {
  if (rules.of == rules_kind::filter) return {"bridge", "incus"};
  return {rules.subject.find('[') == std::string::npos ? "ip" : "ip6",
          "muster_" + sha256_hex(directory + "/" + rules.device).substr(0, 12)};
}

status delete_misdirected_flows(const device_rules& rules) { return delete_flows(rules, true); }

result<device_rules> filter_of(const container& c, const nic& n, const std::string& former_name) {
  std::vector<net::interface_name> interfaces;
  // When a container reboots itself, liblxc recreates the interface under its `initial_name`, so
  // the filter covers that name too.
  const auto first = c.is_machine() ? std::string{} : initial_name(c.uuid, n);
  for (const auto& text : {n.host_name, first, former_name}) {
    if (text.empty()) continue;
    const auto name = net::interface_name::parse(text);
    if (!name)
      return fail(errc::bad_request, "The NIC " + in_quotes(n.device) +
                                         " has an invalid host_name: choose another one");
    if (std::ranges::find(interfaces, *name) == interfaces.end()) interfaces.push_back(*name);
  }
  return device_rules{
      rules_kind::filter, n.device, n.filter_label,
      filter_commands(n.filter_label, n.filter, interfaces) + priority_commands(c, n)};
}

result<device_rules> forward_of(const container& c, const proxy& p) {
  const auto t = parse_translation(p.listen, p.connect);
  MUSTER_TRY(t);
  if (is_wildcard(t->target))
    return fail(errc::refused, "The proxy device " + in_quotes(p.device) +
                                   " has no target: give a NIC of the instance a static address");
  const auto target = t->target.is_v4() ? t->target.text() : "[" + t->target.text() + "]";
  auto ends = p.listen + "\t" + p.connect;
  std::erase(ends, ' ');
  std::ranges::replace(ends, '\t', ' ');
  device_rules rules{rules_kind::forward, p.device, ends};
  const auto table = table_of(container_directory(c.data_dir, c.id), rules);
  std::string translations;
  for (const auto& [from, to] : t->ports)
    translations += listen_match(t->listen) + " " + net::text_of(t->protocol) + " dport " +
                    std::to_string(from) + " dnat to " + target + ":" + std::to_string(to) + "\n";
  rules.commands = table_deletion(table) + "table " + table.family + " " + table.name +
                   " {\nchain passed_on {\n" + translations +
                   "}\nchain coming { type nat hook prerouting priority dstnat; jump passed_on; }\n"
                   "chain own { type nat hook output priority -100; jump passed_on; }\n"
                   "chain leaving { type nat hook postrouting priority srcnat;\n" +
                   hairpin_rules(c, t->target) + "}\n}\n";
  return rules;
}

status apply_filter(const container& c, const nic& n, const std::string& former_name) {
  if (!n.filter.empty()) return apply_rules(c, filter_of(c, n, former_name));
  return remove_device_rules(container_directory(c.data_dir, c.id), rules_kind::filter, n.device);
}

status apply_forward(const container& c, const proxy& p) {
  return run_steps({[&] { return enable_hairpin(c); },
                    [&] { return host_net::set_sysctl({}, "ipv4/ip_forward", "1"); },
                    [&] { return apply_rules(c, forward_of(c, p)); }});
}

bool has_forward(const container& c, const std::string& device) {
  const auto file = rules_file(container_directory(c.data_dir, c.id), rules_kind::forward, device);
  return ::access(file.c_str(), F_OK) == 0;
}

status remove_device_rules(const std::string& directory, rules_kind of, const std::string& device) {
  if (::access(rules_file(directory, of, device).c_str(), F_OK) != 0) return ok();
  const auto stored = stored_rules::lock(directory);
  return stored ? stored->remove(of, device) : stored.error();
}

void remove_all_device_rules(const std::string& directory, rules_kind of) {
  for (const auto& rules : stored_rules::read(directory))
    if (rules.of == of)
      ignore_error(remove_device_rules(directory, of, rules.device),
                   "the rules stay stored, and the next call removes them");
}

}  // namespace muster::instances
