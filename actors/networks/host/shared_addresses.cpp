#include "actors/networks/host/shared_addresses.hpp"

#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::networks {

namespace {

constexpr unsigned router_id_of_earlier_releases = 109;
/// keepalived leaves this file behind when it is killed.
constexpr const char* vrrp_pid_name = "/chassis.vrrp.pid";
constexpr auto reload_timeout = std::chrono::seconds(2);
constexpr auto reload_poll = std::chrono::milliseconds(20);

std::vector<const state::member_host*> candidates_among(
    const std::vector<state::member_host>& hosts) {
  const bool has_chassis = std::any_of(hosts.begin(), hosts.end(), [](const auto& host) {
    return host.is_chassis && !host.is_witness;
  });
  std::vector<const state::member_host*> candidates;
  for (const auto& host : hosts)
    if (!host.is_witness && (host.is_chassis || !has_chassis)) candidates.push_back(&host);
  return candidates;
}

/// Returns this member's own address on the link of the shared address; null if it has none.
const host_net::link_address* address_on_link(const host_links& host, const net::address& shared) {
  for (const auto& own : host.addresses) {
    const auto* link = host.by_index(own.link_index);
    if (link && !link->is_loopback && !link->name.starts_with("muo") &&
        own.value.length < shared.bit_count() && own.value.addresses().contains(shared))
      return &own;
  }
  return nullptr;
}

/// Returns the member's lowest address on the link. VRRP messages are sent from and to these
/// addresses, so that all members agree on them.
std::optional<net::address> lowest_on_link(const state::member_host& host,
                                           const net::prefix& link) {
  std::optional<net::address> lowest;
  for (const auto& own : host.addresses)
    if (link.addresses().contains(own.host) && (!lowest || own.host < *lowest)) lowest = own.host;
  return lowest;
}

/// Returns a warning text if the address is in the subnet of some member, but not in the subnet of
/// any member that is allowed to hold it by VRRP. Returns an empty string otherwise. An address
/// outside all members' subnets needs no warning: an external router sends its traffic to any
/// member, and no member has to hold it.
std::string unreachable_reason(const shared_addresses::task& wanted,
                               const std::vector<const state::member_host*>& candidates,
                               const net::address& address) {
  const auto is_on_link = [&](const state::member_host& host) {
    return !host.is_witness &&
           std::any_of(host.addresses.begin(), host.addresses.end(),
                       [&](const net::prefix& own) { return own.addresses().contains(address); });
  };
  const auto able = std::find_if(wanted.hosts.begin(), wanted.hosts.end(), is_on_link);
  if (able == wanted.hosts.end() || std::any_of(candidates.begin(), candidates.end(),
                                                [&](const auto* one) { return is_on_link(*one); }))
    return {};
  return "No member with the role ovn-chassis is on the link of " + address.text() +
         ": give that role to a member that is, such as " + able->name;
}

/// Moves the IPv6 addresses of each link into that link's IPv4 VRRP instance. This is for
/// compatibility: members that run an earlier release have only one VRRP instance for each link,
/// which uses IPv4.
void join_ipv6_to_ipv4(std::vector<vrrp_instance>& instances) {
  for (auto& v6 : instances)
    for (auto& v4 : instances)
      if (!v6.source.is_v4() && v4.source.is_v4() && v6.interface == v4.interface)
        v4.followers = std::exchange(v6.addresses, {});
  std::erase_if(instances, [](const vrrp_instance& one) { return one.addresses.empty(); });
}

}  // namespace

result<host_links> host_links::read() {
  auto links = host_net::links({});
  auto addresses = host_net::addresses({});
  if (!links || !addresses) return links ? addresses.error() : links.error();
  std::sort(links->begin(), links->end(),
            [](const auto& a, const auto& b) { return a.index < b.index; });
  return host_links{*std::move(links), *std::move(addresses)};
}

const host_net::link* host_links::by_index(unsigned index) const {
  const auto at = std::partition_point(
      links.begin(), links.end(), [&](const host_net::link& one) { return one.index < index; });
  return at != links.end() && at->index == index ? &*at : nullptr;
}

shared_addresses::shared_addresses(const std::string& data_dir)
    : directory_(data_dir + paths::networks),
      pid_file_(data_dir + paths::keepalived_pid),
      keepalived_(pid_file_) {
  if (const auto stored = storage::read_file(directory_ + "/chassis.conf", 16U << 20))
    for (const auto& address : addresses_in_config(*stored)) configured_.insert(address);
}

bool shared_addresses::is_shared(const net::prefix& address) const {
  return address.length == address.host.bit_count() && configured_.contains(address.host);
}

/// Deletes the shared addresses that the host still has, except those in `kept`. keepalived
/// releases addresses when it reloads or exits, but not when it is killed.
status shared_addresses::delete_leftovers(const std::set<net::address>& kept, bool may_wait) const {
  if (std::includes(kept.begin(), kept.end(), configured_.begin(), configured_.end())) return ok();
  const auto deadline = std::chrono::steady_clock::now() + reload_timeout;
  for (;; storage::pause(reload_poll, "keepalived to release its addresses")) {
    const auto host = host_links::read();
    MUSTER_TRY(host);
    host_net::batch commands;
    for (const auto& [index, address] : host->addresses)
      if (const auto* link = host->by_index(index);
          link && is_shared(address) && !kept.contains(address.host))
        commands.add({"addr", "del", address.text(), "dev", link->name});
    if (commands.empty() || !may_wait || std::chrono::steady_clock::now() > deadline)
      return commands.run({});
  }
}

status shared_addresses::release() {
  const auto file = directory_ + "/chassis.conf";
  MUSTER_TRY(keepalived_.stop());
  MUSTER_TRY(delete_leftovers({}, false));
  ::unlink(file.c_str());
  ::unlink((directory_ + vrrp_pid_name).c_str());
  configured_.clear();
  loaded_.clear();
  return ok();
}

status shared_addresses::apply(const std::string& config) {
  const bool is_running = keepalived_.pid() != 0;
  if (is_running && config == loaded_) return ok();
  MUSTER_TRY(is_running ? ok() : delete_leftovers({}, false));
  const auto listed = addresses_in_config(config);
  const std::set<net::address> wanted(listed.begin(), listed.end());
  const auto file = directory_ + "/chassis.conf";
  MUSTER_TRY(storage::write_passing_file(file, config));
  configured_.insert(wanted.begin(), wanted.end());
  if (!is_running) ::unlink((directory_ + vrrp_pid_name).c_str());
  if (is_running)
    keepalived_.reload();
  else
    MUSTER_TRY(
        keepalived_.start({}, {"keepalived", "--vrrp", "--use-file=" + file, "--pid=" + pid_file_,
                               "--vrrp_pid=" + directory_ + vrrp_pid_name}));
  MUSTER_TRY(delete_leftovers(wanted, is_running));
  configured_ = wanted;
  loaded_ = config;
  return ok();
}

std::map<net::address, std::string> shared_addresses::reconcile(const task& wanted,
                                                                const host_links& host) {
  std::map<net::address, std::string> problems;
  const auto candidates = candidates_among(wanted.hosts);
  const auto self = std::find_if(candidates.begin(), candidates.end(),
                                 [&](const auto* one) { return one->id == wanted.self; });
  std::map<std::pair<unsigned, int>, vrrp_instance> by_link;
  for (const auto& address :
       self == candidates.end() ? std::set<net::address>{} : wanted.addresses) {
    const auto* own = address_on_link(host, address);
    const auto name =
        own ? net::interface_name::parse(host.by_index(own->link_index)->name) : std::nullopt;
    if (!name) {
      if (auto why = unreachable_reason(wanted, candidates, address); !why.empty())
        problems[address] = std::move(why);
      continue;
    }
    const auto source = lowest_on_link(**self, own->value).value_or(own->value.host);
    const auto [at, is_new] = by_link.try_emplace({own->link_index, address.family},
                                                  vrrp_instance{*name, source, {}, {}});
    at->second.addresses.push_back(address);
    for (const auto* other : is_new ? candidates : decltype(candidates){})
      if (const auto peer = lowest_on_link(*other, own->value); peer && other != *self)
        at->second.peers.push_back(*peer);
  }
  std::vector<vrrp_instance> instances;
  instances.reserve(by_link.size());
  for (auto& [key, one] : by_link) instances.push_back(std::move(one));
  if (wanted.router_id == 0) join_ipv6_to_ipv4(instances);
  const auto router_id = wanted.router_id != 0 ? wanted.router_id : router_id_of_earlier_releases;
  const bool has_peers =
      !std::ranges::all_of(instances, [](const vrrp_instance& one) { return one.peers.empty(); });
  const bool is_last_resort = wanted.strength == claim::last_resort && has_peers;
  const auto rank = is_last_resort ? SIZE_MAX : static_cast<std::size_t>(self - candidates.begin());
  // No member preempts another, so a low priority takes effect only after a release.
  const bool yields = !std::exchange(is_last_resort_, is_last_resort) && is_last_resort;
  const bool has_claims = !instances.empty() && wanted.strength != claim::none;
  auto done = yields || !has_claims ? release() : ok();
  if (done && has_claims) done = apply(keepalived_config(instances, router_id, rank));
  if (!done)
    for (const auto& address : wanted.addresses) problems.try_emplace(address, done.error().detail);
  return problems;
}

}  // namespace muster::networks
