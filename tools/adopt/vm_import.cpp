#include "actors/host/limits/limit_text.hpp"
#include "actors/host/process/process.hpp"
#include "actors/host/qemu/hardware.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/images/image_writer.hpp"
#include "tools/adopt/disks.hpp"

#include <deque>
#include <iostream>

/// Creates the virtual machines and volumes that `muster adopt` imports.
namespace muster::adopt {

namespace {

std::string volumes_path(const std::string& pool) {
  return "/1.0/storage-pools/" + text_rules::percent_encode(pool) + "/volumes/custom";
}

std::string volume_path(const adopt_context& with, const string_map& device) {
  return volumes_path(value_in(device, "pool")) + "/" +
         text_rules::percent_encode(value_in(device, "source")) + in_project(with.project);
}

/// Checks that the planned VM has the slots and the firmware for its disks.
status check_hardware(const import_plan& of) {
  instances::virtual_machine c;
  c.config = of.config;
  for (const auto& [name, device] : of.devices)
    if (value_in(device, "type") == "disk")
      c.vm().drives.push_back(instances::vms::parse_drive(name, device));
  instances::limit_text::assign_limits(c);
  const auto planned = instances::vms::plan_hardware(c, {}, false);
  return planned ? ok()
                 : fail(errc::bad_request,
                        "The VM could not start: " + planned.error().detail + " (--bus)");
}

status upload_disk(const adopt_context& with, const std::string& target, const std::string& index,
                   const char* name, int disk, const string_map& files = {}) {
  return with.local_server.upload(target + in_project(with.project), [&](int to) -> status {
    auto out = storage::image_writer::begin(to, "lz4");
    MUSTER_TRY(out);
    MUSTER_TRY(out->add_file("backup/index.yaml", index));
    for (const auto& [file, content] : files)
      MUSTER_TRY(out->add_file("backup/virtual-machine/" + file, content));
    MUSTER_TRY(out->add_disk(name, disk));
    return out->finish();
  });
}

status import_volume(const adopt_context& with, const import_plan& of, const vm_disk& disk,
                     int file) {
  const auto& device = of.devices.at(disk.device);
  const auto name = value_in(device, "source");
  const string_map config{{"size", std::to_string(disk.bytes)},
                          {origin_key, value_in(of.config, origin_key) + " " + disk.device}};
  json_writer w;
  w.begin_object().field("name", name).field("type", "custom").key("config").begin_object();
  w.key("volume").begin_object().field("name", name).field("content_type", "block");
  const auto index = w.field("config", config).end_object().end_object().end_object().take();
  const auto done =
      upload_disk(with, volumes_path(value_in(device, "pool")), index, "backup/volume/disk", file);
  return done ? done : fail(done.error().code, "volume " + name + ": " + done.error().detail);
}

}  // namespace

std::string instance_name_for(const std::string& text) {
  constexpr std::size_t name_max = 60;
  auto name = text.substr(0, name_max);
  std::replace_if(
      name.begin(), name.end(), [](unsigned char c) { return std::isalnum(c) == 0; }, '-');
  while (name.ends_with('-')) name.pop_back();
  return name.empty() || std::isalpha(static_cast<unsigned char>(name[0])) == 0 ? "vm" + name
                                                                                : name;
}

void set_firmware(const adopt_context& with, bool is_uefi, import_plan& one) {
  one.config["security.secureboot"] = "false";
  if (with.firmware.empty() ? !is_uefi : with.firmware == "bios")
    one.config["security.csm"] = "true";
}

status plan_vm(const adopt_context& with, import_plan& one, const std::vector<vm_disk>& disks) {
  auto& root = one.devices["root"];
  root = {{"type", "disk"}, {"path", "/"}, {"pool", ""}, {"size", std::to_string(disks[0].bytes)}};
  if (!disks[0].bus.empty()) root["io.bus"] = disks[0].bus;
  if (is_legacy_model(disks[0].bus) && with.bus.empty() && !one.config.contains("security.csm")) {
    root["io.bus"] = "sata";
    one.left_out.push_back("the controller " + disks[0].bus +
                           " of the root disk, from which UEFI cannot boot: it becomes SATA");
  }
  one.profiles = {"default"};
  prepare_standalone(with, one);
  // The VM's volumes do not exist yet, so the check uses a root disk with the total size.
  auto checked = one;
  std::uint64_t bytes = 0;
  for (const auto& disk : disks) bytes += disk.bytes;
  checked.devices["root"]["size"] = std::to_string(bytes);
  const auto pool = value_in(one.devices["root"], "pool");
  auto free = ok();
  int free_sata_ports = 5;
  for (std::size_t n = 1; n < disks.size(); ++n) {
    auto& device = one.devices[disks[n].device];
    device = {{"type", "disk"}, {"pool", pool}, {"source", one.name + "-" + disks[n].device}};
    auto bus = with.bus.empty() ? disks[n].bus : with.bus;
    if (bus == "sata" && free_sata_ports-- <= 0) {
      bus = "nvme";
      one.left_out.push_back("the bus of " + disks[n].device +
                             ": it becomes NVMe, because all SATA ports are taken");
    }
    if (!bus.empty()) device["io.bus"] = bus;
    if (with.local_server.show(volume_path(with, device)))
      free = fail(errc::conflict, "Pool " + pool + " has a volume " + device["source"] +
                                      " already: delete it, or choose another --name");
  }
  print(one);
  MUSTER_TRY(check_import(with, checked));
  MUSTER_TRY(check_hardware(one));
  return free;
}

status import_vm(const adopt_context& with, const import_plan& one,
                 const std::vector<vm_disk>& disks, const std::vector<int>& files) {
  auto done = ok();
  std::vector<string_map> made;
  for (std::size_t n = 1; done && n < disks.size(); ++n)
    if (done = import_volume(with, one, disks[n], files[n]); done)
      made.push_back(one.devices.at(disks[n].device));
  if (done)
    done = upload_disk(with, "/1.0/instances", index_of(one), "backup/virtual-machine.img",
                       files[0], one.files);
  if (done || done.error().code == errc::unknown_outcome) return done;
  for (const auto& device : made)
    if (const auto gone = with.local_server.request_and_wait("DELETE", volume_path(with, device));
        !gone)
      print("volume " + value_in(device, "source") + " stays: " + gone.error().detail, {});
  return done;
}

void put_boot_disk_first(std::vector<disk_file>& files) {
  const auto boots = std::ranges::find_if(files, [](auto& f) { return f.has_efi.has_value(); });
  if (boots != files.end()) std::rotate(files.begin(), boots, boots + 1);
}

status adopt_vm(const adopt_context& with, import_plan one, const std::vector<disk_file>& files) {
  if (files.empty()) return fail(errc::bad_request, with.what + " describes no disk");
  std::vector<vm_disk> disks;
  disks.reserve(files.size());
  for (const auto& file : files)
    disks.push_back({"disk" + std::to_string(disks.size()), file.bytes, file.bus});
  auto may = plan_vm(with, one, disks);
  for (std::size_t n = 0; files.size() > 1 && n < files.size(); ++n)
    print("    " + (n == 0 ? "root" : disks[n].device) +
              (files[n].path.empty() ? " is a new, empty disk" : " comes from " + files[n].name),
          {});
  if (!may || !with.is_confirmed) return may;
  std::deque<storage::descriptor> held;
  std::vector<int> raw;
  for (const auto& file : files) {
    const auto scratch = scratch_file(with);
    MUSTER_TRY(scratch);
    raw.push_back(held.emplace_back(*scratch).fd);
    if (::ftruncate(raw.back(), static_cast<off_t>(file.bytes)) != 0)
      return fail(errc::refused, "Cannot create a disk of " + std::to_string(file.bytes) +
                                     " bytes in " + with.work_dir + ": choose another --work-dir");
    if (file.path.empty()) continue;
    std::cout << "reading its disk, of format " << file.format << std::endl;
    const auto made = host::run_program(
        {"qemu-img", "convert", "-f", file.format, "-O", "raw", file.path, path_of(raw.back())},
        std::chrono::hours(24), "qemu-utils");
    MUSTER_TRY(made);
  }
  return import_vm(with, one, disks, raw);
}

}  // namespace muster::adopt
