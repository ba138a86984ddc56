#include "http/resources/instances/instance_json.hpp"

#include "actors/host/instance_devices/running_devices.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/limits_core.hpp"
#include "actors/host/net_interfaces.hpp"
#include "actors/instances/instances_actor.hpp"
#include "actors/instances/interface_cache.hpp"
#include "actors/instances/ready_state.hpp"
#include "actors/node/node.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "http/config/instance_keys.hpp"
#include "http/resources/instances/disk_usage.hpp"
#include "http/resources/instances/failed_vms.hpp"
#include "http/resources/instances/guest_state.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::http {

void write_interface(json_writer& w, const host::net_interface& of, bool with_errors) {
  w.key("addresses").begin_array();
  for (const auto& a : of.addresses)
    w.begin_object()
        .field("family", a.family)
        .field("address", a.address)
        .field("netmask", a.netmask)
        .field("scope", a.scope)
        .end_object();
  w.end_array().key("counters").begin_object();
  w.field("bytes_received", of.counts.bytes_received).field("bytes_sent", of.counts.bytes_sent);
  w.field("packets_received", of.counts.packets_received);
  w.field("packets_sent", of.counts.packets_sent);
  if (with_errors) {
    w.field("errors_received", of.counts.errors_received);
    w.field("errors_sent", of.counts.errors_sent);
    w.field("packets_dropped_outbound", of.counts.dropped_sent);
    w.field("packets_dropped_inbound", of.counts.dropped_received);
  }
  w.end_object().field("hwaddr", of.hwaddr).field("mtu", of.mtu);
  w.field("state", of.is_up ? "up" : "down");
  w.field("type", of.is_loopback ? "loopback" : "broadcast");
}

namespace instance_json {

namespace {

/// @param is_listed with others: then it is asked only if it may have changed
std::string network_of(const instances::container& box, const instances::usage& use,
                       bool is_listed) {
  const auto has = instances::devices_of(box, use.pid);
  const auto nics = has ? has->nics : std::vector<instances::nic>{};
  const auto look = [&] {
    string_map ends;  // on the server, by what they were called inside at the start
    for (const auto& n : nics) ends[n.name] = n.host_name;
    json_writer w;
    w.begin_object();
    for (const auto& [name, i] : host::interfaces_of(use.pid)) {
      write_interface(w.key(name).begin_object(), i, true);
      w.field("host_name", value_in(ends, name)).end_object();
    }
    return w.end_object().take();
  };
  static instances::interface_cache kept;
  return is_listed && use.cpu_ns != 0 ? kept.of(box.id, use, nics, look) : look();
}

}  // namespace

void write_config(json_writer& w, const char* name, const instance& row, const string_map& config,
                  const std::string& cloud_init) {
  const std::pair<std::string_view, std::string> noted[] = {
      {instances::cloud_init_key, cloud_init},
      {state::base_image_key, row.image_fingerprint.empty()
                                  ? value_in(config, state::base_image_key)
                                  : row.image_fingerprint},
      {"volatile.container.oci", is_application(row.config) ? "true" : ""},
      {"volatile.last_state.power", row.wanted != power::stopped ? "RUNNING" : ""},
      {"volatile.uuid", row.uuid},
      {"volatile.uuid.generation", instances::vms::generation_id_of(row)}};
  w.key(name).begin_object();
  for (const auto& [key, value] : config)
    if (!key.starts_with("volatile.") || std::none_of(std::begin(noted), std::end(noted),
                                                      [&key](auto& n) { return n.first == key; }))
      w.field(key, value);
  for (const auto& [key, value] : noted)
    if (!value.empty()) w.field(key, value);
  w.end_object();
}

shown_status status_of(const instance& row) {
  switch (row.status) {
    case instance_status::running:
      return {"Running", 103};
    case instance_status::frozen:
      return {"Frozen", 110};
    case instance_status::error:
      return {"Error", 112};
    case instance_status::creating:
    case instance_status::stopped:
      break;
  }
  return {"Stopped", 102};
}

std::string url(const state_view& s, const instance& row) { return state::path_of(s, row); }

namespace {

shown_status detailed_status(const state_view& s, const instance& row) {
  if (has_vm_fault(s, row)) return {"Error", 112};
  return row.status == instance_status::running && instances::has_reported_ready(row)
             ? shown_status{"Ready", 113}
             : status_of(row);
}

/// Rows that a list asks for again and again are not copied.
std::string location_of(const state_view& s, const instance& row) {
  const auto c = s.get({table::cluster, {}, {1}});
  if (!c || !std::get<cluster>(*c).enabled) return "none";
  const auto owner = s.get({table::member, {}, {row.owner.value}});
  return owner ? std::get<member>(*owner).name : std::string{};
}

/// What others read of interfaces there: addresses that nobody has chosen, and their other ends.
string_map with_interfaces(const state_view& s, const instance& row, const device_map& devices,
                           string_map config) {
  for (const auto& n : instances::nics_of(s, devices, row.uuid, row.owner, row.head.project)) {
    const auto note = "volatile." + n.device;
    if (!devices.at(n.device).contains("hwaddr") && !n.hwaddr.empty())
      config[note + ".hwaddr"] = n.hwaddr;
    if (row.status == instance_status::running && !n.host_name.empty())
      config[note + ".host_name"] = n.host_name;
  }
  return config;
}

}  // namespace

std::string whole(const state_view& s, const instance& row, bool is_owner_online,
                  const std::optional<details>& more) {
  auto all = expand(s, row);
  if (!is_machine(row))  // a profile may serve both kinds
    std::erase_if(all.config, [](const auto& one) {
      return (one.first.starts_with("security.") || one.first.starts_with("raw.") ||
              one.first.starts_with("hardware.") || one.first == "backups.incremental" ||
              one.first.starts_with("limits.memory.") || one.first.starts_with("agent.") ||
              one.first.starts_with("initial.") || one.first.starts_with("smbios11.")) &&
             !check_keys_of_kind({one}, false);
    });
  const auto cloud_init = instances::cloud_init_id(row, all.config, all.devices);
  const auto status = is_owner_online ? detailed_status(s, row) : shown_status{"Error", 112};
  json_writer w;
  w.begin_object().field("architecture", row.architecture);
  auto shown = with_interfaces(s, row, all.devices, row.config);
  shown.merge(inherited_from_image(s, row));
  write_config(w, "config", row, shown, cloud_init);
  w.field("devices", row.devices);
  w.field("ephemeral", row.ephemeral)
      .field("profiles", row.profiles)
      .field("stateful", instances::vms::has_saved_state(row));
  w.field("description", row.description).field("created_at", render::time(row.head.created_ms));
  write_config(w, "expanded_config", row, with_interfaces(s, row, all.devices, all.config),
               cloud_init);
  w.field("expanded_devices", all.devices).field("name", row.name);
  w.field("status", status.text).field("status_code", status.code);
  w.field("last_used_at",
          row.last_used_ms == 0 ? "1970-01-01T00:00:00Z" : render::time(row.last_used_ms));
  w.field("location", location_of(s, row)).field("type", row.type);
  w.field("project", project_name(s, row.head.project));
  if (more)
    for (const auto& [name, json] : {std::pair{"backups", &more->backups},
                                     {"state", &more->state},
                                     {"snapshots", &more->snapshots}})
      w.key(name).raw(json->empty() ? "null" : *json);
  return w.end_object().take();
}

namespace {

std::string state(const state_view& s, const instance& row,
                  const std::optional<instances::usage>& use, const std::string& data_dir,
                  bool is_listed) {
  const auto status = use ? detailed_status(s, row) : shown_status{"Stopped", 102};
  const auto u = use.value_or(instances::usage{});
  json_writer w;
  w.begin_object().field("status", status.text).field("status_code", status.code);
  const auto box = instances::container_of(s, row, data_dir);
  w.key("disk").begin_object();
  for (const auto& [name, disk] : states_of_disks(s, row, box))
    w.key(name).begin_object().field("usage", disk.used).field("total", disk.total).end_object();
  w.end_object();
  if (box.is_machine()) return write_vm_state(w, box, use), w.end_object().take();
  w.key("memory")
      .begin_object()
      .field("usage", u.memory_bytes)
      .field("usage_peak", u.memory_peak_bytes);
  const auto host_bytes = instances::memory_total_bytes();
  const auto limit = units::bytes_or_percent(value_in(box.config, "limits.memory"), host_bytes)
                         .value_or(host_bytes);
  w.field("total", use ? std::min(limit, host_bytes) : std::uint64_t{0});
  w.field("swap_usage", u.swap_bytes).field("swap_usage_peak", 0).end_object();
  w.key("network").raw(use ? network_of(box, u, is_listed) : "null");
  w.field("pid", static_cast<std::int64_t>(u.pid)).field("processes", u.processes);
  w.key("cpu").begin_object().field("usage", u.cpu_ns);
  w.field("allocated_time",
          use ? instances::cpu_ns_a_second(box.limits.cpu, ::sysconf(_SC_NPROCESSORS_ONLN))
              : std::int64_t{0})
      .end_object();
  w.field("started_at", render::time_or_zero(u.started_ms)).key("os_info").null();
  return w.end_object().take();
}

}  // namespace

std::map<object_id, std::string> states(api& a, const std::vector<instance>& rows) {
  constexpr std::size_t worth_a_thread = 16;
  std::vector<std::string> found(rows.size());
  // Each thread ends in the network of a container.
  const auto threads = std::min<std::size_t>(rpc::cpus(), rows.size() / worth_a_thread + 1);
  rpc::run_in_parallel("states of instances", rows.size(), threads, [&] {
    return [&, s = std::shared_ptr(a.server().local_view())](std::size_t i) {
      if (a.drivers().processes->stalled_pool_of(rows[i].head.id)) return;
      const bool is_stopped = rows[i].status == instance_status::stopped;
      found[i] = state(*s, rows[i],
                       is_stopped ? std::nullopt : a.drivers().processes->use_of(rows[i].head.id),
                       a.server().data_dir(), rows.size() > 1);
    };
  });
  std::map<object_id, std::string> all;
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (!found[i].empty()) all[rows[i].head.id] = std::move(found[i]);
  return all;
}

/// Without what the server notes: a start is no change that somebody else has made.
std::string writable(const instance& row) {
  auto config = row.config;
  std::erase_if(config, [](const auto& item) {
    return state::volatile_scope_of(item.first) != state::volatile_scope::none;
  });
  json_writer w;
  w.begin_object().field("architecture", row.architecture).field("config", config);
  w.field("devices", row.devices).field("ephemeral", row.ephemeral).field("profiles", row.profiles);
  w.field("description", row.description);
  return w.end_object().take();
}

}  // namespace instance_json

}  // namespace muster::http
