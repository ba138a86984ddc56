#include "tools/box/qemu/device_options.hpp"

#include "actors/host/qemu/running_vm.hpp"
#include "schemas/basic/units.hpp"

namespace muster::instances::vms {

namespace {

argument pci_port_of(const vm_device& one) { return {"bus", "port" + std::to_string(one.slot)}; }

}  // namespace

std::uint64_t nic_queues(const vm_device& one, const base_hardware& in) {
  return one.model().name == "virtio" ? in.queues : 1;
}

arguments nic_device(const std::string& name, const vm_device& one, const base_hardware& in) {
  const auto id = backend_id_of(name, one);
  arguments all{{"driver", one.model().driver},
                {"id", "dev-" + id},
                {"netdev", id},
                {"mac", value_in(one.attributes, "hwaddr")}};
  if (one.place() == vm_place::usb) {
    all.insert(all.end(), {{"bus", "usb.0"}, {"port", std::to_string(one.slot)}});
    if (one.boot != 0) all.emplace_back("bootindex", one.boot);
    return all;
  }
  all.push_back(pci_port_of(one));
  all.push_back(one.boot == 0 ? argument("romfile", "") : argument("bootindex", one.boot));
  if (one.model().name != "virtio") return all;
  if (const auto mtu = units::number(value_in(one.attributes, "mtu")))
    all.emplace_back("host_mtu", *mtu);
  // vhost-net lacks the queue reset, and a VM must be able to move between members with and without
  // vhost-net.
  if (!in.is_basic)
    all.insert(all.end(), {{"mq", true}, {"vectors", 2 * in.queues + 2}, {"queue_reset", false}});
  return all;
}

std::string drive_id_of(const std::string& name, const vm_device& one) {
  return (one.model().is_scsi_controller ? "lun-" : "dev-") + backend_id_of(name, one);
}

std::string io_thread_of(const std::string& name, const vm_device& one) {
  return one.model().name == "virtio-blk" ? "io-" + backend_id_of(name, one) : "";
}

arguments controller_device(const std::string& name, const vm_device& one) {
  arguments all{{"driver", one.model().driver}, {"id", "dev-" + backend_id_of(name, one)}};
  if (one.place() == vm_place::usb)
    all.insert(all.end(), {{"bus", "usb.0"}, {"port", std::to_string(one.slot)}});
  else
    all.push_back(pci_port_of(one));
  return all;
}

arguments disk_device(const std::string& name, const vm_device& one, const base_hardware& in) {
  constexpr std::size_t serial_max = 20;
  const auto known_as = "incus_" + name.substr(name.starts_with('/') ? 1 : 0);
  const auto& model = one.model();
  const std::string medium = one.kind() == "cdrom" ? "-cd" : "-hd";
  arguments all{{"id", drive_id_of(name, one)}, {"drive", backend_id_of(name, one)}};
  const auto add = [&](const arguments& more) { all.insert(all.end(), more.begin(), more.end()); };
  if (one.boot != 0) all.emplace_back("bootindex", one.boot);
  if (one.attributes.contains("shared")) all.emplace_back("share-rw", true);
  if (model.place == vm_place::scsi)
    add({{"driver", "scsi" + medium},
         {"bus", "scsi.0"},
         {"scsi-id", one.slot},
         {"device_id", known_as}});
  else if (model.is_scsi_controller)
    add({{"driver", "scsi" + medium},
         {"bus", "dev-" + backend_id_of(name, one) + ".0"},
         {"device_id", known_as}});
  else if (model.place == vm_place::sata)
    add({{"driver", "ide" + medium},
         {"bus", "ide." + std::to_string(one.slot)},
         {"serial", known_as.substr(0, serial_max)}});
  else
    add({{"driver", model.driver}, pci_port_of(one), {"serial", known_as.substr(0, serial_max)}});
  if (const auto wwn = value_in(one.attributes, "wwn"); !wwn.empty())
    all.emplace_back("wwn", std::uint64_t{std::strtoull(wwn.c_str(), nullptr, 16)});
  // Linux ignores a SAS disk without an address.
  if (constexpr std::uint64_t first_address = 0x5525400000000000; model.name == "mptsas")
    all.emplace_back("wwn", first_address + one.slot);
  if (const auto thread = io_thread_of(name, one); !thread.empty())
    add({{"iothread", thread}, {"num-queues", in.queues}});
  return all;
}

}  // namespace muster::instances::vms
