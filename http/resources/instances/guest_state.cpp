#include "http/resources/instances/guest_state.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/qemu/agent_calls.hpp"
#include "actors/host/qemu/changes.hpp"
#include "actors/host/qemu/command_line.hpp"
#include "actors/host/qemu/cpu_pinning.hpp"
#include "actors/host/qemu/hardware.hpp"
#include "actors/host/tree.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/vm_files.hpp"

#include <sstream>

namespace muster::http {

namespace {

struct guest_facts {
  std::int64_t processes = -1;  ///< -1 tells clients that no agent runs
  std::uint64_t memory_used = 0;
  std::uint64_t memory_total = 0;
  std::map<std::string, host::net_interface> interfaces;
  string_map system;
  std::string agent = "muster-agent";
};

/// Parses the lines that tools/agent/facts.cpp writes. Unprintable characters are replaced, because
/// terminals will show this untrusted text.
guest_facts read_guest_facts(std::string text) {
  std::replace_if(
      text.begin(), text.end(), [](char c) { return c != '\n' && (c < ' ' || c > '~'); }, '?');
  guest_facts all;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string what;
    std::string name;
    words >> what;
    if (what == "qemu-guest-agent") all.agent = what;
    if (what == "processes") words >> all.processes;
    if (what == "memory") words >> all.memory_used >> all.memory_total;
    if (what == "system" && words >> name >> std::ws) std::getline(words, all.system[name]);
    if (what == "interface" && words >> name) {
      auto& one = all.interfaces[name];
      auto& n = one.counts;
      words >> one.is_up >> one.is_loopback >> one.mtu >> n.bytes_received >> n.bytes_sent >>
          n.packets_received >> n.packets_sent >> one.hwaddr;
    }
    if (what == "errors" && words >> name) {
      auto& n = all.interfaces[name].counts;
      words >> n.errors_received >> n.errors_sent >> n.dropped_received >> n.dropped_sent;
    }
    if (host::net_address a;
        what == "address" && words >> name >> a.family >> a.address >> a.netmask >> a.scope)
      all.interfaces[name].addresses.push_back(a);
  }
  return all;
}

/// Adds the addresses that the VM's networks have assigned, for a VM without an agent.
void add_assigned_addresses(const instances::container& c, guest_facts& to) {
  for (const auto& n : c.nics) {
    auto& one = to.interfaces[n.device];
    one.hwaddr = n.hwaddr;
    one.is_up = true;
    const auto address =
        n.type == instances::nic_type::veth
            ? value_in(instances::lent_addresses(c.data_dir, n.link), text_rules::lower(n.hwaddr))
        : n.ipv4.empty() ? ""
                         : n.ipv4.front().text();
    if (!address.empty()) one.addresses.push_back({"inet", address, "", "global"});
  }
}

void write_device_paths(json_writer& w, const instances::vms::hardware& has) {
  w.key("devices").begin_object();
  for (const auto& [name, one] : has.devices) {
    if (name.starts_with('/') || one.is_host_device() || one.slot == instances::vms::absent_slot)
      continue;
    const auto bus = one.kind() == "share" ? "virtiofs" : one.model().name;
    w.key(name).begin_object().field("bus", bus);
    // A VM that an earlier release started has no recorded engine, and no I/O threads.
    if (!one.io_engine.empty()) {
      w.field("engine", one.io_engine).field("io_thread", bus.starts_with("virtio-"));
      w.field("queues", bus == "virtio-scsi"        ? scsi_queues(has.base)
                        : bus.starts_with("virtio") ? has.base.queues
                                                    : 1);
    }
    w.end_object();
  }
  w.end_object();
}

/// Writes the hardware that the running QEMU was given, and how replicas and vaults last read its
/// disks.
void write_hardware(json_writer& w, const instances::container& c, pid_t qemu,
                    const guest_facts& guest) {
  namespace vms = instances::vms;
  const auto has = vms::running_hardware(c);
  if (!has) return;
  const auto& b = has->base;
  w.key("hardware").begin_object().field("accelerator", b.has_kvm ? "kvm" : "emulation");
  w.field("machine", b.machine).field("cpu", b.processor).field("agent", guest.agent);
  w.field("cpu_affinity", vms::vcpu_affinities(qemu)).field("huge_pages", b.has_huge_pages);
  w.field("hyper_v", b.is_windows && b.has_kvm).field("tpm", b.has_tpm);
  w.field("watchdog", b.has_watchdog);
  write_device_paths(w, *has);
  w.end_object().key("disk_reads").begin_object();
  const auto run = instances::container_directory(c.data_dir, c.id) + vms::run_name + "/";
  for (const auto& name : host::names_in(run))
    if (name.starts_with(vms::disk_read_prefix) && std::ranges::count(name, '.') == 1)
      if (const auto read = json_object::parse(host::text_in(run + name)))
        w.key(name.substr(name.find('.') + 1)).raw(read->json());
  w.end_object();
}

void write_guest_network(json_writer& w, const instances::container& c, const guest_facts& of) {
  w.begin_object();
  for (const auto& [name, one] : of.interfaces) {
    std::string end;
    for (const auto& n : c.nics)
      if (text_rules::lower(n.hwaddr) == text_rules::lower(one.hwaddr)) end = n.host_name;
    write_interface(w.key(name).begin_object(), one, true);
    w.field("host_name", end).end_object();
  }
  w.end_object();
}

}  // namespace

std::vector<std::string> pending_device_keys(const instances::container& c) {
  std::vector<std::string> all;
  for (const auto& [subject, why] : instances::vms::pending_changes_of(c))
    if (subject.starts_with("devices.") && why == instances::vms::at_next_start)
      all.push_back(subject);
  return all;
}

void write_vm_state(json_writer& w, const instances::container& c,
                    const std::optional<instances::usage>& use) {
  namespace machines = instances::vms;
  constexpr std::uint64_t second_ns = 1'000'000'000;
  const bool may_ask = units::flag(value_in(c.config, "security.agent.metrics")).value_or(true);
  const bool answers =
      use && may_ask && !machines::is_halted(instances::container_directory(c.data_dir, c.id));
  auto guest =
      read_guest_facts(answers ? machines::query_agent(c, machines::message_type::state, 1) : "");
  const auto u = use.value_or(instances::usage{});
  if (use && guest.processes < 0) {
    add_assigned_addresses(c, guest);
    guest.agent = may_ask ? "none" : "not queried";
  }
  if (use && guest.memory_total == 0) {
    guest.memory_used = u.memory_bytes;
    guest.memory_total =
        machines::mib_of(instances::virtual_machine(c).vm().limits, instances::memory_total_bytes())
        << 20;
  }
  w.key("memory").begin_object().field("usage", guest.memory_used);
  w.field("usage_peak", 0).field("total", guest.memory_total);
  w.field("swap_usage", 0).field("swap_usage_peak", 0).end_object().key("network");
  if (use)
    write_guest_network(w, c, guest);
  else
    w.null();
  w.field("pid", std::int64_t{u.pid}).field("processes", use ? guest.processes : 0);
  w.key("cpu").begin_object().field("usage", u.cpu_ns);
  w.field("allocated_time", use ? instances::virtual_machine(c).vm().limits.cpus * second_ns : 0)
      .end_object();
  write_hardware(w, c, u.pid, guest);
  w.field("pending_changes", machines::pending_changes_of(c));
  w.field("started_at", render::time_or_zero(u.started_ms)).key("os_info");
  if (!guest.system.empty())
    guest.system.try_emplace("fqdn");  // qemu-guest-agent does not report it
  if (guest.system.empty())
    w.null();
  else
    w.value(guest.system);
}

}  // namespace muster::http
