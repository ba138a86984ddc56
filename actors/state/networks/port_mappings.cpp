#include "actors/state/networks/port_mappings.hpp"

#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>
#include <set>

namespace muster::state {

namespace {

using port_list = std::vector<net::port_range>;

/// Parses a stored port list; empty if the list is invalid. Leading zeros are accepted, because
/// ports are written to nftables as numbers.
port_list stored_ports(const std::string& text) {
  auto ports = net::parse_ports(text, net::number_syntax::lenient);
  return ports ? *std::move(ports) : port_list{};
}

failure unreadable(const std::string& listen, const char* what) {
  return fail(errc::bad_request,
              std::string("Invalid ") + what + " for listen address " + in_quotes(listen));
}

/// A target address with the ports that its forward or load balancer lists for it: no port, one
/// port, or one for each listen port.
struct listed_target {
  net::address address;
  std::vector<unsigned> ports;
};

/// Adds the mappings of one port specification. Returns false if a target's list of ports differs
/// in length from the listen ports.
bool add_mappings(std::vector<port_mapping>& to, port_mapping base, const port_list& listen,
                  const std::vector<listed_target>& targets, bool by_port) {
  const auto count = net::count_of(listen);
  for (const auto& target : targets) {
    if (target.ports.size() > 1 && target.ports.size() != count) return false;
    by_port = by_port || target.ports.size() > 1;
  }
  std::size_t position = 0;
  const auto add = [&](net::port_range ports) {
    base.listen = ports;
    base.targets.clear();
    for (const auto& [address, listed] : targets)
      base.targets.push_back({address, !listed.empty() ? listed[listed.size() == 1 ? 0 : position]
                                       : by_port       ? ports.first
                                                       : 0});
    if (!targets.empty()) to.push_back(base);
    ++position;
  };
  if (by_port)
    for (const auto port : net::each_of(listen)) add({port, port});
  else
    std::for_each(listen.begin(), listen.end(), add);
  return true;
}

std::uint64_t entry_count(const network_forward& forward) {
  std::uint64_t entries = 0;
  for (const auto& port : forward.ports) {
    const auto listen = stored_ports(port.listen_port);
    const auto mapped = net::count_of(stored_ports(port.target_port));
    entries += mapped > 1 ? mapped : entries_per_rule * listen.size();
  }
  return entries;
}

std::uint64_t entry_count(const load_balancer& balancer) {
  const bool is_checked =
      units::is_true(value_in(balancer.config, "healthcheck")) ||
      std::any_of(balancer.backends.begin(), balancer.backends.end(), names_application);
  std::map<std::string, std::uint64_t> listed_ports;
  for (const auto& backend : balancer.backends)
    listed_ports[backend.name] = net::count_of(stored_ports(backend.target_port));
  std::uint64_t entries = 0;
  for (const auto& port : balancer.ports) {
    const auto listen = stored_ports(port.listen_port);
    const bool by_port =
        is_checked || std::any_of(port.backends.begin(), port.backends.end(),
                                  [&](const std::string& name) { return listed_ports[name] > 1; });
    entries += by_port ? entries_per_rule * net::count_of(listen) * port.backends.size()
                       : listen.size() * (entries_per_rule + port.backends.size());
  }
  return entries;
}

std::uint64_t entries_of(const object& row) {
  const auto* forward = std::get_if<network_forward>(&row);
  return forward ? entry_count(*forward) : entry_count(std::get<load_balancer>(row));
}

status check_port_syntax(const object& row) {
  std::vector<std::string> lists;
  if (const auto* forward = std::get_if<network_forward>(&row)) {
    for (const auto& port : forward->ports)
      lists.insert(lists.end(), {port.listen_port, port.target_port});
  } else {
    const auto& balancer = std::get<load_balancer>(row);
    for (const auto& port : balancer.ports) lists.push_back(port.listen_port);
    for (const auto& backend : balancer.backends) lists.push_back(backend.target_port);
  }
  for (const auto& list : lists) {
    const auto ports = net::parse_ports(list);
    MUSTER_TRY(ports);
    if (net::count_of(*ports) > UINT16_MAX)
      return fail(errc::bad_request, "A port list has more than 65535 ports");
    if (std::any_of(ports->begin(), ports->end(), [](const auto& one) { return one.first == 0; }))
      return fail(errc::bad_request, "Invalid port number \"0\": ports begin at 1");
  }
  return ok();
}

}  // namespace

std::string port_target::text() const {
  if (port == 0) return address.text();
  return (address.is_v4() ? address.text() : "[" + address.text() + "]") + ":" +
         std::to_string(port);
}

result<published_address> parse_published(const network_forward& forward) {
  const auto listen = net::address::parse(forward.name);
  if (!listen) return unreadable(forward.name, "address");
  published_address parsed{
      *listen, {}, net::address::parse(value_in(forward.config, "target_address"))};
  for (const auto& port : forward.ports) {
    const auto protocol = net::parse_transport(port.protocol);
    const auto target = net::address::parse(port.target_address);
    if (!protocol || !target ||
        !add_mappings(parsed.ports, {*protocol, {}, {}, port.snat}, stored_ports(port.listen_port),
                      {{*target, net::each_of(stored_ports(port.target_port))}}, false))
      return unreadable(forward.name, "port specification");
  }
  return parsed;
}

result<published_address> parse_published(const load_balancer& balancer, bool by_port) {
  const auto listen = net::address::parse(balancer.name);
  if (!listen) return unreadable(balancer.name, "address");
  std::multimap<std::string, const balancer_backend*> backends;
  for (const auto& backend : balancer.backends) backends.emplace(backend.name, &backend);
  published_address parsed{*listen, {}};
  for (const auto& port : balancer.ports) {
    std::vector<listed_target> targets;
    for (const auto& name : std::set(port.backends.begin(), port.backends.end()))
      for (auto [at, end] = backends.equal_range(name); at != end; ++at)
        if (const auto address = net::address::parse(at->second->target_address))
          targets.push_back({*address, net::each_of(stored_ports(at->second->target_port))});
    const auto protocol = net::parse_transport(port.protocol);
    if (!protocol || !add_mappings(parsed.ports, {*protocol, {}, {}},
                                   stored_ports(port.listen_port), targets, by_port))
      return unreadable(balancer.name, "port specification");
  }
  return parsed;
}

status check_published_limits(const state_view& s, const object* old, const object& next) {
  MUSTER_TRY(check_port_syntax(next));
  auto entries = entries_of(next);
  if (old && entries <= entries_of(*old)) return ok();
  const auto too_large = [&](const std::string& what) {
    return fail(errc::bad_request,
                what + " would expand to " + std::to_string(entries) +
                    " entries, and the limit is " + std::to_string(published_entries_max) +
                    ": use port ranges that keep their numbers, or fewer ports and backends");
  };
  if (entries > published_entries_max)
    return too_large("The ports of listen address " + in_quotes(name_of(next)));
  const auto home = parent_of(next).project;
  const auto owner = s.row<project>({}, {home.value});
  if (!owner || !is_restricted(*owner)) return ok();
  std::size_t count = 1;
  for (const auto& one : s.all<network>(home))
    for (const auto where : {table::network_forward, table::load_balancer})
      s.each(where, project_id{one.head.id.value}, [&](const object& other) {
        if (head_of(other).id == head_of(next).id) return true;
        entries += entries_of(other);
        ++count;
        return true;
      });
  if (!old && count > project_listen_addresses_max)
    return fail(errc::bad_request,
                "Project " + in_quotes(owner->name) + " has reached the limit of " +
                    std::to_string(project_listen_addresses_max) + " forwards and load balancers");
  if (entries > published_entries_max)
    return too_large("The forwards and load balancers of project " + in_quotes(owner->name));
  return ok();
}

}  // namespace muster::state
