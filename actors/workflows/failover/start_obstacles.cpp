#include "actors/workflows/failover/start_obstacles.hpp"

#include "actors/host/instance_devices/proxy_address.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/scheduler/wishes.hpp"
#include "actors/state/device_pool.hpp"
#include "actors/state/spreads/host_defects.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::failover {

namespace {

constexpr std::uint64_t default_vm_memory = 1ULL << 30;

std::uint64_t memory_needed(const state_view& s, const instance& i) {
  const auto limit = units::bytes(value_in(expand(s, i).config, "limits.memory")).value_or(0);
  return limit == 0 && is_machine(i) ? default_vm_memory : limit;
}

std::string network_obstacle(const state_view& s, const instance& i, const device_map& devices,
                             member_id on) {
  for (const auto& [name, device] : devices) {
    const auto named = value_in(device, "network");
    if (value_in(device, "type") != "nic" || named.empty()) continue;
    const auto found = find_network(s, i.head.project, named);
    if (!found) continue;
    const auto part = found->across.parts.find(on);
    if (part != found->across.parts.end() && part->second.state == part_state::errored)
      return "the network " + in_quotes(named) + " is unavailable there";
  }
  return {};
}

/// Returns why the member lacks the instance's hardware, even if no other instance used any.
std::string hardware_obstacle(const state_view& s, const instance& i, member_id on) {
  const auto request = device_request_of(s, i);
  for (const auto& [name, device] : request.devices) {
    const bool is_by_position =
        value_in(device, "type") == "pci" || device.contains("busnum") || device.contains("devnum");
    if (is_by_position && value_in(device, "vendorid").empty() && on != i.owner && on != i.origin)
      return "the address of device " + in_quotes(name) +
             " may mean other hardware there: add vendorid and productid to the device";
  }
  return state::device_obstacle(s, i, on, state::device_usage::ignored);
}

/// Returns why the hardware is not free on the member, counting the instances that were assigned to
/// it earlier.
std::string busy_hardware_obstacle(const state_view& s, const instance& i, member_id on,
                                   const facts& known) {
  const auto request = device_request_of(s, i);
  if (request.devices.empty() || !move_state_of(i).is_meant_to_run()) return {};
  state::device_pool pool(s, on, state::device_usage::starting, i.head.id);
  for (const auto& [key, target] : known.reserved)
    if (const auto other = s.row<instance>(key.project, key.id);
        other && target == on && move_state_of(*other).is_meant_to_run())
      pool.reserve(device_request_of(s, *other));
  const auto taken = pool.take(request);
  return taken ? "" : taken.error().detail;
}

bool is_strictly_spread(const scheduler::wish& request) {
  return !request.takes.beside.empty() && request.near.is_strict && !request.near.is_compact;
}

/// Returns the host addresses that the instance's proxy devices bind; none if the instance is
/// supposed to be stopped.
std::vector<instances::proxy_address> listen_addresses(const state_view& s, const instance& i) {
  std::vector<instances::proxy_address> all;
  const auto devices = intent_of(i) == power::stopped ? device_map{} : expand(s, i).devices;
  for (const auto& [name, device] : devices) {
    const auto side = value_in(device, "bind");
    if (value_in(device, "type") != "proxy" || !(side.empty() || side == "host") ||
        units::is_true(value_in(device, "nat")))
      continue;
    if (const auto at = instances::parse_proxy_address(value_in(device, "listen"));
        at && at->address)
      all.push_back(*at);
  }
  return all;
}

bool share_a_port(const instances::proxy_address& a, const instances::proxy_address& b) {
  const auto is_any = [](const net::address& one) { return one.bytes == net::address{}.bytes; };
  if (a.how != b.how || !(a.address == b.address || is_any(*a.address) || is_any(*b.address)))
    return false;
  const std::set<std::uint16_t> ports(a.ports.begin(), a.ports.end());
  return std::ranges::any_of(b.ports, [&](std::uint16_t port) { return ports.contains(port); });
}

bool listens_on_any(const state_view& s, const instance& i,
                    const std::vector<instances::proxy_address>& wanted) {
  return std::ranges::any_of(listen_addresses(s, i), [&](const auto& taken) {
    return std::ranges::any_of(wanted, [&](const auto& one) { return share_a_port(one, taken); });
  });
}

/// Returns the other instances that the member is about to start, such as those that have just
/// failed over to the member. The member's host does not report the ports and memory of those
/// instances as used yet. An instance whose start has failed reserves nothing.
std::vector<instance> pending_starts(const state_view& s, const instance& i, member_id on) {
  auto all = s.referring<instance>(by_id(table::member, on));
  std::erase_if(all, [&](const instance& other) {
    return other.head.id == i.head.id || intent_of(other) == power::stopped ||
           (other.status != instance_status::creating &&
            other.status != instance_status::stopped) ||
           state::is_raised(s, warning_type::start_failed, on, key_of(other));
  });
  return all;
}

std::string pending_port_obstacle(const state_view& s, const instance& i, member_id on) {
  const auto own = listen_addresses(s, i);
  if (own.empty()) return {};
  const bool is_taken = std::ranges::any_of(pending_starts(s, i, on), [&](const instance& other) {
    return listens_on_any(s, other, own);
  });
  return is_taken ? "another instance that is starting there listens on the same port" : "";
}

/// Returns why the instance conflicts on this member with an instance whose target was chosen
/// earlier and that has not moved yet; empty if there is no conflict.
std::string reservation_obstacle(const state_view& s, const instance& i, const member& on,
                                 const facts& known) {
  if (known.reserved.empty()) return {};
  const auto own = listen_addresses(s, i);
  const auto request = scheduler::wish_of(s, i);
  if (own.empty() && !is_strictly_spread(request)) return {};
  for (const auto& [key, target] : known.reserved) {
    const auto other = s.row<instance>(key.project, key.id);
    if (!other) continue;
    const auto domain = s.row<member>({}, {target.value}).value_or(member{}).failure_domain;
    const bool is_same_place =
        target == on.id() || (request.near.over_domains && domain == on.failure_domain);
    if (is_strictly_spread(request) && is_same_place &&
        scheduler::wish_of(s, *other).takes.beside == request.takes.beside)
      return "another instance of its strict placement group is assigned to that member";
    if (target == on.id() && listens_on_any(s, *other, own))
      return "another instance that is assigned to that member listens on the same port";
  }
  return {};
}

/// Returns why the instance's placement group excludes the member; empty if it does not. A strict
/// group that spreads its instances allows one instance on each member or in each failure domain.
std::string placement_group_obstacle(const state_view& s, const instance& i, const member& on) {
  const auto request = scheduler::wish_of(s, i);
  if (!is_strictly_spread(request)) return {};
  for (const auto& m : s.all<member>()) {
    const bool is_same_place =
        m.id() == on.id() || (request.near.over_domains && m.failure_domain == on.failure_domain);
    if (!is_same_place) continue;
    for (const auto& other : s.referring<instance>(by_id(table::member, m.id()), i.head.project))
      if (other.head.id != i.head.id &&
          scheduler::load_of(other.head.project, expand(s, other)).beside == request.takes.beside)
        return "its strict placement group already has " + in_quotes(other.name) + " there";
  }
  return {};
}

/// Returns why the member lacks the memory or the KVM support for the instance; empty if it has
/// both. A VM takes its memory at the start, whereas a container takes only what it uses, up to its
/// limit.
std::string resource_obstacle(const state_view& s, const instance& i, member_id on,
                              const facts& known) {
  const auto& host = known.members.at(on);
  const auto needed = memory_needed(s, i);
  auto available = is_machine(i) ? host.memory_free : host.memory_total;
  if (is_machine(i))
    for (const auto& other : pending_starts(s, i, on))
      if (is_machine(other)) available -= std::min(available, memory_needed(s, other));
  if (host.memory_total != 0 && needed > available)
    return "it has too little memory for the " + std::to_string(needed >> 20) +
           " MiB of the instance";
  const bool is_kvm_anywhere =
      std::ranges::any_of(known.members, [](const auto& one) { return one.second.has_kvm; });
  if (is_machine(i) && !host.has_kvm && is_kvm_anywhere) return "it has no KVM";
  return {};
}

std::string pool_obstacle(const state_view& s, const instance& i, member_id on) {
  const auto name = root_pool_of(expand(s, i).devices);
  if (!scheduler::check_pool_on(s, name, on))
    return "the storage pool " + in_quotes(name) + " is unavailable there";
  const auto pool = s.by_name<storage_pool>({}, name);
  return pool && state::is_raised(s, warning_type::pool_read_only, on, key_of(*pool))
             ? "the storage pool " + in_quotes(name) + " is read-only there"
             : "";
}

void add_obstacle(obstacles& to, obstacle_kind kind, std::string text) {
  if (!text.empty()) to.push_back({kind, std::move(text)});
}

/// Returns the member's free memory in bytes; nothing if that is not known.
std::optional<std::uint64_t> free_memory(member_id on, const facts& known) {
  if (const auto host = known.members.find(on);
      host != known.members.end() && host->second.memory_total != 0)
    return host->second.memory_free;
  const auto listed = std::ranges::find(known.fleet.hosts(), on, &scheduler::host::id);
  if (listed == known.fleet.hosts().end() || listed->has.memory.total == 0) return std::nullopt;
  return listed->has.memory.total - std::min(listed->has.memory.total, listed->has.memory.used);
}

}  // namespace

bool has_host_needs(const state_view& s, const instance& i) {
  if (is_machine(i) || architectures::is_personality(i.architecture)) return true;
  const auto all = expand(s, i);
  // These keys can conflict with those of a profile, which the host's check finds.
  for (const auto& [key, value] : all.config)
    if (key.starts_with("security.syscalls.") || key.starts_with("systemd.") ||
        (key == "limits.cpu" && value.find('=') != value.npos))
      return true;
  return std::ranges::any_of(all.devices, [&](const auto& item) {
    const auto& device = item.second;
    const auto type = value_in(device, "type");
    if (type == "disk") return value_in(device, "source").starts_with('/') || is_ceph_disk(device);
    if (type != "nic") return type == "proxy" || type.starts_with("unix-");
    if (!value_in(device, "vrf").empty()) return true;
    const auto found = find_network(s, i.head.project, value_in(device, "network"));
    return found ? kind_of_network(found->type).has_parent : !value_in(device, "parent").empty();
  });
}

std::string group_obstacle(const state_view& s, const instance& i, const member& on) {
  const auto request = scheduler::wish_of(s, i);
  const auto is_in = [&](const std::string& group) {
    return std::ranges::count(on.groups, group) != 0;
  };
  if (!request.allowed_groups.empty() && std::ranges::none_of(request.allowed_groups, is_in))
    return "it is in none of the project's cluster groups";
  if (!request.group.empty() && !is_in(request.group))
    return "it is not in the cluster group " + in_quotes(request.group);
  return {};
}

obstacles record_obstacles(const state_view& s, const instance& i, const member& on) {
  using enum obstacle_kind;
  obstacles all;
  const bool is_evacuated = on.state == member_state::evacuated && !is_lost(on) && !on.is_witness;
  if (!may_receive(on) && !is_evacuated) add_obstacle(all, out_of_service, "it is evacuated");
  if (!scheduler::check_architecture(i, on))
    add_obstacle(all, architecture, "it cannot run the architecture " + i.architecture);
  add_obstacle(all, cluster_group, group_obstacle(s, i, on));
  add_obstacle(all, pool, pool_obstacle(s, i, on.id()));
  if (const auto defect = state::reported_host_defect(s, i, on); !defect.empty())
    add_obstacle(all, host_defect, "it cannot start instances: " + defect);
  add_obstacle(all, network, network_obstacle(s, i, expand(s, i).devices, on.id()));
  add_obstacle(all, hardware, hardware_obstacle(s, i, on.id()));
  add_obstacle(all, placement_group, placement_group_obstacle(s, i, on));
  if (is_evacuated) add_obstacle(all, evacuated, "it is evacuated");
  return all;
}

obstacles start_obstacles(const state_view& s, const instance& i, const member& on,
                          const facts& known) {
  using enum obstacle_kind;
  if (!known.online.contains(on.id())) return {{offline, "it is offline"}};
  auto all = record_obstacles(s, i, on);
  if (known.silent.contains(on.id())) add_obstacle(all, silent, "it does not answer");
  add_obstacle(all, taken, reservation_obstacle(s, i, on, known));
  add_obstacle(all, taken, busy_hardware_obstacle(s, i, on.id(), known));
  add_obstacle(all, taken, pending_port_obstacle(s, i, on.id()));
  if (const auto reported = known.members.find(on.id()); reported != known.members.end()) {
    if (const auto& said = reported->second.host_obstacles; said.contains(i.head.id))
      add_obstacle(all, host, said.at(i.head.id));
    add_obstacle(all, resources, resource_obstacle(s, i, on.id(), known));
  }
  std::ranges::stable_sort(all, {}, &obstacle::kind);
  return all;
}

std::string first_text(const obstacles& all) { return all.empty() ? "" : all.front().text; }

std::string first_text(const obstacles& all, std::initializer_list<obstacle_kind> kinds) {
  const auto first = std::ranges::find_first_of(all, kinds, {}, &obstacle::kind);
  return first == all.end() ? "" : first->text;
}

bool is_last_resort(const obstacles& all) {
  return !all.empty() && all.front().kind == obstacle_kind::evacuated;
}

std::string start_caveat(const instance& i, member_id on, const facts& known) {
  if (const auto host = known.members.find(on);
      host != known.members.end() && host->second.host_caveats.contains(i.head.id))
    return host->second.host_caveats.at(i.head.id);
  const auto free = free_memory(on, known);
  const auto used = known.memory_used.find(i.head.id);
  if (!free || used == known.memory_used.end()) return {};
  const auto earlier = known.memory_assigned.contains(on) ? known.memory_assigned.at(on) : 0;
  if (used->second + earlier <= *free) return {};
  // The text has no figures, because each change of a warning's text is a write.
  return std::string("it has too little free memory for the instance") +
         (used->second <= *free ? " and for the others that fail over to it" : "");
}

scheduler::planned_move move_of(const state_view& s, const instance& i) {
  scheduler::planned_move move{scheduler::wish_of(s, i)};
  move.bounds.away_from = i.owner;
  return move;
}

scheduler::placement rank_targets(const state_view& s, const instance& i, const facts& known,
                                  const obstacle_of_member& further) {
  return reject_obstructed(s, i, known, further, scheduler::rank_move(known.fleet, move_of(s, i)));
}

scheduler::placement reject_obstructed(const state_view& s, const instance& i, const facts& known,
                                       const obstacle_of_member& further,
                                       scheduler::placement ranked) {
  for (auto& one : ranked.verdicts) {
    if (!one.rejected_by.empty()) continue;
    const auto m = s.row<member>({}, {one.id.value});
    one.rejected_by = m ? first_text(start_obstacles(s, i, *m, known)) : "it was removed";
    if (one.rejected_by.empty()) one.rejected_by = further(*m);
  }
  std::ranges::stable_partition(ranked.verdicts, [&](const scheduler::verdict& one) {
    return start_caveat(i, one.id, known).empty();
  });
  // Members that also have the optional hardware come first.
  auto hardware = device_request_of(s, i);
  for (auto& [name, device] : hardware.devices) device["required"] = "true";
  if (!hardware.devices.empty())
    std::stable_partition(
        ranked.verdicts.begin(), ranked.verdicts.end(), [&](const scheduler::verdict& one) {
          return state::device_pool(s, one.id, state::device_usage::starting, i.head.id)
              .take(hardware)
              .ok();
        });
  std::stable_partition(ranked.verdicts.begin(), ranked.verdicts.end(),
                        [](const scheduler::verdict& one) { return one.rejected_by.empty(); });
  const bool has_target = !ranked.verdicts.empty() && ranked.verdicts.front().rejected_by.empty();
  ranked.chosen = has_target ? ranked.verdicts.front().id : member_id{};
  return ranked;
}

void reserve_start(const state_view& s, const instance& i, member_id target, facts& known) {
  known.fleet.take(target, scheduler::load_of(i.head.project, expand(s, i)));
  if (!listen_addresses(s, i).empty() || !device_request_of(s, i).devices.empty() ||
      is_strictly_spread(scheduler::wish_of(s, i)))
    known.reserved.emplace_back(key_of(i), target);
  if (const auto used = known.memory_used.find(i.head.id); used != known.memory_used.end())
    known.memory_assigned[target] += used->second;
  const auto host = known.members.find(target);
  if (is_machine(i) && host != known.members.end())
    host->second.memory_free -= std::min(host->second.memory_free, memory_needed(s, i));
}

member_id choose_last_resort(const state_view& s, const instance& i, const facts& known,
                             const obstacle_of_member& further) {
  auto hosts = known.fleet.hosts();
  for (auto& one : hosts) one.is_evacuated = false;
  auto with_evacuated = known.fleet;
  with_evacuated.set_hosts(std::move(hosts));
  auto move = move_of(s, i);
  move.bounds.must_fit = false;
  const auto ranked = scheduler::rank_move(with_evacuated, move);
  for (const auto& one : ranked.verdicts) {
    const auto m = one.rejected_by.empty() ? s.row<member>({}, {one.id.value}) : std::nullopt;
    if (!m) continue;
    // The scheduler also passes over a member that is returning to service.
    if (const auto all = start_obstacles(s, i, *m, known);
        (all.empty() || is_last_resort(all)) && further(*m).empty())
      return one.id;
  }
  return {};
}

std::string describe_ranking(scheduler::placement ranked) {
  const auto shown = std::min(ranked.verdicts.size(), 2 * scheduler::verdicts_kept);
  ranked.others += ranked.verdicts.size() - shown;
  ranked.verdicts.resize(shown);
  return scheduler::told(ranked);
}

}  // namespace muster::failover
