#include "actors/host/device_survey.hpp"
#include "actors/host/hardware.hpp"
#include "actors/host/limits/host_features.hpp"
#include "actors/host/link_settings.hpp"
#include "actors/host/tree.hpp"
#include "actors/node/node.hpp"
#include "http/reports/calls.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/passthrough.hpp"

#include <cstdio>
#include <filesystem>

namespace muster::http {

namespace {

using namespace host;

/// Objects of a list, each written by `write`.
template <class T, class Writer>
void write_list(json_writer& w, const char* name, const std::vector<T>& all, const Writer& write) {
  w.key(name).begin_array();
  for (const auto& one : all) {
    w.begin_object();
    write(one);
    w.end_object();
  }
  w.end_array();
}

/// What is not known is left out, as Incus does.
template <class T>
void write_known(json_writer& w, const char* name, const T& value) {
  if (value != T{}) w.field(name, value);
}

void write_decimal(json_writer& w, const char* name, double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.10g", value);
  w.key(name).raw(text);
}

void write_core(json_writer& w, const cpu_core& c) {
  w.field("core", c.core).field("die", c.die).field("cluster", c.cluster);
  write_list(w, "threads", c.threads, [&](const cpu_thread& t) {
    w.field("id", t.id).field("numa_node", t.numa_node).field("thread", t.thread);
    w.field("online", t.is_online).field("isolated", t.is_isolated);
  });
  write_known(w, "frequency", c.mhz);
  w.field("flags", c.flags);
}

void write_cpu(json_writer& w, const machine& m, const std::string& architecture) {
  w.key("cpu").begin_object().field("architecture", architecture);
  write_list(w, "sockets", m.sockets, [&](const cpu_socket& s) {
    write_known(w, "name", s.name);
    write_known(w, "vendor", s.vendor);
    w.field("socket", s.socket);
    write_list(w, "cache", s.caches, [&](const cpu_cache& c) {
      w.field("level", c.level).field("type", c.type).field("size", c.size_bytes);
    });
    write_list(w, "cores", s.cores, [&](const cpu_core& c) { write_core(w, c); });
    write_known(w, "frequency", s.mhz);
    write_known(w, "frequency_minimum", s.mhz_min);
    write_known(w, "frequency_turbo", s.mhz_max);
    if (s.physical_address_bits == 0) return;
    w.key("address_sizes").begin_object().field("physical_bits", s.physical_address_bits);
    w.field("virtual_bits", s.virtual_address_bits).end_object();
  });
  w.field("total", m.cpus()).end_object();
}

void write_memory(json_writer& w, const machine& m) {
  const auto write_use = [&](const memory_use& u) {
    w.field("used", u.used).field("total", u.total);
  };
  w.key("memory").begin_object();
  write_list(w, "nodes", m.nodes, [&](const memory_use& n) {
    w.field("numa_node", n.numa_node).field("hugepages_used", n.hugepages_used);
    w.field("hugepages_total", n.hugepages_total);
    write_use(n);
  });
  w.field("hugepages_total", m.memory.hugepages_total);
  w.field("hugepages_used", m.memory.hugepages_used).field("hugepages_size", m.memory.hugepage);
  write_use(m.memory);
  w.end_object();
}

void write_pci(json_writer& w, const pci_device& d) {
  w.field("driver", d.driver).field("driver_version", d.driver_version);
  w.field("numa_node", d.numa_node);
  write_known(w, "pci_address", d.address);
  write_known(w, "usb_address", d.usb_address);
  w.field("vendor", d.vendor).field("vendor_id", d.vendor_id);
  w.field("product", d.product).field("product_id", d.product_id);
}

void write_port(json_writer& w, const network_port& p) {
  w.field("id", p.name);
  write_known(w, "address", p.address);
  const auto link = link_settings_of(p.name);
  w.field("port", p.port)
      .field("protocol", "ethernet")
      .field("auto_negotiation", link.has_auto_negotiation);
  write_known(w, "port_type", link.port_type);
  write_known(w, "transceiver_type", link.transceiver_type);
  write_known(w, "supported_modes", link.supported_modes);
  write_known(w, "supported_ports", link.supported_ports);
  w.field("link_detected", p.has_link);
  write_known(w, "link_speed", p.mbit_per_s);
  write_known(w, "link_duplex", p.duplex);
}

void write_disk(json_writer& w, const disk& d) {
  w.field("id", d.name).field("device", d.device);
  write_known(w, "model", d.model);
  w.field("type", d.type).field("read_only", d.is_read_only).field("size", d.size_bytes);
  w.field("removable", d.is_removable);
  write_known(w, "wwn", d.wwn);
  w.field("numa_node", d.numa_node).field("block_size", d.block_bytes);
  write_known(w, "firmware_version", d.firmware);
  w.field("rpm", std::max<std::uint64_t>(d.rpm, d.rotates ? 1 : 0));
  write_known(w, "serial", d.serial);
  w.field("device_id", d.id_link);
  write_known(w, "device_path", d.path_link);
  write_list(w, "partitions", d.partitions, [&](const disk_partition& p) {
    w.field("id", p.name).field("device", p.device).field("read_only", p.is_read_only);
    w.field("size", p.size_bytes).field("partition", p.number);
  });
  write_known(w, "pci_address", d.pci_address);
  write_known(w, "usb_address", d.usb_address);
}

void write_usb(json_writer& w, const usb_device& d) {
  w.field("bus_address", d.bus).field("device_address", d.device);
  write_list(w, "interfaces", d.interfaces, [&](const usb_interface& i) {
    w.field("number", i.number).field("driver", i.driver).field("driver_version", i.driver_version);
    w.field("class", i.class_name).field("class_id", i.class_id);
    w.field("subclass", i.subclass_name).field("subclass_id", i.subclass_id);
  });
  w.field("vendor", d.vendor).field("vendor_id", d.vendor_id);
  w.field("product", d.product).field("product_id", d.product_id);
  w.field("serial", d.serial);
  write_decimal(w, "speed", d.mbit_per_s);
}

void write_serial(json_writer& w, const serial_device& d) {
  w.field("id", d.name).field("device", d.device).field("driver", d.driver);
  w.field("device_id", d.id_link).field("device_path", d.path_link);
  w.field("vendor", d.adapter.vendor).field("vendor_id", d.adapter.vendor_id);
  w.field("product", d.adapter.product).field("product_id", d.adapter.product_id);
}

/// `{NAME: [...], "total": n}` under `key`.
template <class T, class Writer>
void write_counted(json_writer& w, const char* key, const char* name, const std::vector<T>& all,
                   const Writer& write) {
  w.key(key).begin_object();
  write_list(w, name, all, [&](const T& one) { write(w, one); });
  w.field("total", static_cast<std::uint64_t>(all.size())).end_object();
}

/// Writes the fields that tell whether instances can have a PCI or USB device.
class availability_writer {
public:
  availability_writer(const state_view& s, member_id self) : devices_(survey_.devices()) {
    for (const auto& user : s.referring<instance>(by_id(table::member, self)))
      for (const auto& [address, name] : user.claims) claimed_.insert(address);
  }

  /// @param selector the keys of an instance's device that select this device
  void write(json_writer& w, const string_map& selector) const {
    const auto found = std::ranges::find_if(
        devices_, [&](const host_device& one) { return selects(selector, one); });
    if (found == devices_.end()) return;
    w.field("claimed", claimed_.contains(found->address)).field("host_use", found->host_use);
    if (value_in(selector, "type") != "gpu" || found->number.empty()) return;
    w.key("drm").begin_object().field("id", units::number(found->number).value_or(0));
    for (const auto& node : survey_.nodes_of(*found)) {
      const auto name = node.path.substr(node.path.rfind('/') + 1);
      for (const std::string kind : {"card", "render"})
        if (node.subsystem == "drm" && name.starts_with(kind))
          w.field(kind + "_name", name)
              .field(kind + "_device", text_in("/sys/class/drm/" + name + "/dev"));
    }
    w.end_object();
  }

private:
  device_survey survey_;
  std::vector<host_device> devices_;
  std::set<std::string> claimed_;
};

/// Writes the SR-IOV virtual functions of a card. Incus lists them only there, but earlier releases
/// of muster list them as cards too.
void write_sriov(json_writer& w, const pci_device& card, std::vector<pci_device> functions) {
  if (card.virtual_functions_max == 0) return;
  std::erase_if(functions,
                [&](const pci_device& d) { return d.physical_function != card.address; });
  w.key("sriov")
      .begin_object()
      .field("current_vfs", card.virtual_functions)
      .field("maximum_vfs", card.virtual_functions_max);
  write_list(w, "vfs", functions, [&](const pci_device& d) { write_pci(w, d); });
  w.end_object();
}

void write_nvidia(json_writer& w, const pci_device& card) {
  const auto& [model, uuid, minor] = card.nvidia;
  if (model.empty()) return;
  w.key("nvidia").begin_object().field("nvrm_version", card.driver_version).field("uuid", uuid);
  w.field("brand", model.substr(0, model.find(' '))).field("model", model);
  w.field("card_name", "nvidia" + minor).field("card_device", "195:" + minor).end_object();
}

void write_devices(json_writer& w, const devices& all, const availability_writer& availability) {
  std::vector<pci_device> gpus;
  for (const auto& d : all.pci)
    if (d.class_id.starts_with("03")) gpus.push_back(d);
  gpus.insert(gpus.end(), all.usb_displays.begin(), all.usb_displays.end());
  write_counted(w, "gpu", "cards", gpus, [&](json_writer& to, const pci_device& d) {
    write_pci(to, d);
    write_sriov(to, d, all.pci);
    write_nvidia(to, d);
    if (!d.address.empty()) availability.write(to, {{"type", "gpu"}, {"pci", d.address}});
  });
  write_counted(w, "network", "cards", all.network, [&](json_writer& to, const network_card& c) {
    write_pci(to, c.device);
    write_sriov(to, c.device, all.pci);
    if (!c.ports.empty())
      write_known(to, "firmware_version", instances::firmware_version_of(c.ports.front().name));
    if (!c.ports.empty())
      write_list(to, "ports", c.ports, [&](const network_port& p) { write_port(to, p); });
  });
  write_counted(w, "storage", "disks", all.disks, write_disk);
  write_counted(w, "serial", "devices", all.serial, write_serial);
  write_counted(w, "usb", "devices", all.usb, [&](json_writer& to, const usb_device& d) {
    write_usb(to, d);
    availability.write(
        to,
        {{"type", "usb"}, {"busnum", std::to_string(d.bus)}, {"devnum", std::to_string(d.device)}});
  });
  write_counted(w, "pci", "devices", all.pci, [&](json_writer& to, const pci_device& d) {
    write_pci(to, d);
    availability.write(to, {{"type", "pci"}, {"address", d.address}});
    to.field("iommu_group", d.iommu_group).key("vpd").begin_object();
    write_known(to, "product_name", d.vpd_name);
    write_known(to, "entries", d.vpd_entries);
    to.end_object();
  });
}

void write_system(json_writer& w, const system_about& s) {
  w.key("system").begin_object();
  for (const auto& [name, value] : s.fields) w.field(name, value);
  for (const auto& [name, part] : s.parts) {
    w.key(name);
    if (part.empty())
      w.null();
    else
      w.value(part);
  }
  w.end_object();
}

response show_resources(api& a) {
  const auto me = a.local_member(a.server().self());
  const auto m = look_at_machine();
  json_writer w;
  write_cpu(w.begin_object(), m, me ? me->architecture : std::string{});
  write_memory(w, m);
  write_devices(w, look_at_devices(), {*a.server().local_view(), a.server().self()});
  write_system(w, look_at_system());
  w.key("load").begin_object();
  write_decimal(w, "Average1Min", m.load.average_1min);
  write_decimal(w, "Average5Min", m.load.average_5min);
  write_decimal(w, "Average10Min", m.load.average_15min);
  return sync(w.field("Processes", m.load.processes).end_object().end_object().take());
}

}  // namespace

void add_host_resource_routes(router& routes, api& a) {
  a.calls().on<reports::report_host_resources>(
      [&a](const rpc::incoming&, const reports::report_host_resources&) {
        return rpc::as_bulk(show_resources(a).body);
      });
  routes.add("GET", "/1.0/resources",
             [&a](const request&, const captures&) { return show_resources(a); });
}

}  // namespace muster::http
