#include "tools/box/qemu/host_devices.hpp"

#include "tools/box/qemu/device_loans.hpp"

namespace muster::instances::vms {

namespace {

status plug_pci_device(const hotplug_context& w, const std::string& id, const vm_device& one) {
  const auto functions = borrow_pci_device(w.c, value_in(one.attributes, "address"));
  MUSTER_TRY(functions);
  // Function 0 comes last, because it makes the whole slot visible.
  for (auto number = functions->size(); number-- > 0;) {
    const auto suffix = "." + std::to_string(number);
    arguments device{{"driver", "vfio-pci"},          {"id", number == 0 ? id : id + suffix},
                     {"host", functions->at(number)}, {"bus", "port" + std::to_string(one.slot)},
                     {"addr", "0" + suffix},          {"multifunction", functions->size() > 1}};
    if (one.attributes.contains("rom")) device.emplace_back("rombar", std::uint64_t{0});
    MUSTER_TRY(w.to.execute("device_add", device));
  }
  return ok();
}

/// Adds the USB controller to a VM with `base_hardware::is_basic`.
status add_usb_controller(qmp& to) {
  if (to.query("qom-get", {{"path", "/machine/peripheral/usb"}, {"property", "realized"}}))
    return ok();
  return to.execute("device_add", {{"driver", "qemu-xhci"},
                                   {"id", "usb"},
                                   {"bus", "port4"},
                                   {"p2", usb_ports},
                                   {"p3", usb_ports}});
}

status plug_usb_device(const hotplug_context& w, const std::string& id, const vm_device& one) {
  const auto opened = borrow_usb_device(w.c, value_in(one.attributes, "address"),
                                        value_in(one.attributes, "number"));
  MUSTER_TRY(opened);
  const storage::descriptor file(*opened);
  MUSTER_TRY(add_usb_controller(w.to));
  const auto passed = w.to.query("add-fd", {}, file.fd);
  MUSTER_TRY(passed);
  const auto set = static_cast<std::uint64_t>(passed->object("return").number("fdset-id"));
  auto added = w.to.execute("device_add", {{"driver", "usb-host"},
                                           {"id", id},
                                           {"bus", "usb.0"},
                                           {"hostdevice", "/dev/fdset/" + std::to_string(set)}});
  auto closed = w.to.execute("remove-fd", {{"fdset-id", set}});
  return added ? closed : added;
}

}  // namespace

status plug_host_device(const hotplug_context& w, const std::string& name, const vm_device& one) {
  return (one.kind() == "usb" ? plug_usb_device : plug_pci_device)(
      w, "dev-" + backend_id_of(name, one), one);
}

}  // namespace muster::instances::vms
