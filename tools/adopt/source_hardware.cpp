#include "tools/adopt/source_hardware.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/keys/vm_device_models.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/instances/vm_files.hpp"

namespace muster::adopt {

namespace {

std::string start_of_disk(int disk, std::size_t bytes) {
  std::string content(bytes, '\0');
  content.resize(storage::read_at(disk, 0, content.data(), bytes).value_or(0));
  return content;
}

std::size_t little_endian_at(const std::string& data, std::size_t offset) {
  std::size_t number = 0;
  for (std::size_t n = 0; n < 4 && offset + n < data.size(); ++n)
    number |= std::size_t{static_cast<unsigned char>(data[offset + n])} << (8 * n);
  return number;
}

bool is_blank_disk(const std::string& content) {
  return content.find_first_not_of('\0') == content.npos;
}

}  // namespace

std::string bus_for_controller(const std::string& controller, const std::string& disk,
                               import_plan& of) {
  static const string_map buses{{"virtio", "virtio-blk"},
                                {"sata", "sata"},
                                {"ahci", "sata"},
                                {"vmware.sata.ahci", "sata"},
                                {"nvme", "nvme"},
                                {"vmware.nvme.controller", "nvme"},
                                {"lsi", "lsi"},
                                {"lsi53c810", "lsi"},
                                {"megasas", "megasas"},
                                {"lsisas1068", "mptsas"},
                                {"lsilogicsas", "mptsas"},
                                {"pvscsi", "pvscsi"},
                                {"virtualscsi", "pvscsi"}};
  const auto name = text_rules::lower(controller);
  if (name.starts_with("virtio-scsi") || name == "virtioscsi") return "virtio-scsi";
  auto bus = value_in(buses, name);
  if (name.empty() || !bus.empty()) return bus;
  of.left_out.push_back("the controller " + controller + " of " + disk +
                        ": it becomes SATA, unless --bus chooses another");
  return "sata";
}

void set_nic_model(const std::string& name, const std::string& model, import_plan& of) {
  auto ours = text_rules::lower(model);
  if (ours.starts_with("virtio")) ours = "virtio";
  if (ours == "vlance" || ours == "pcnet32") ours = "pcnet";
  if (ours.empty()) return;
  if (!find_model(vm_nic_models, ours)) {
    of.left_out.push_back("the model " + model + " of " + name + ": it becomes e1000");
    ours = "e1000";
  }
  of.devices[name]["io.bus"] = ours;
}

bool set_guest_system(const std::string& system, import_plan& of) {
  // For example win11 and w2k8 in Proxmox, and windows2019srv-64 in VMware.
  if (const auto name = text_rules::lower(system);
      !name.starts_with('w') && !name.starts_with("longhorn"))
    return false;
  of.config["image.os"] = "Windows";
  of.config["image.release"] = system;
  return true;
}

status keep_efi_disk(int disk, import_plan& of) {
  constexpr std::size_t variables_bytes = 540'672;
  constexpr std::size_t signature_at = 40;
  const auto content = start_of_disk(disk, variables_bytes);
  if (is_blank_disk(content)) return ok();
  if (content.size() != variables_bytes || content.substr(signature_at, 4) != "_FVH")
    return fail(errc::bad_request, "efidisk0 does not contain UEFI variables");
  // The VM uses one of the two files, depending on security.secureboot.
  of.files["OVMF_VARS_4M.fd"] = of.files["OVMF_VARS_4M.ms.fd"] = content;
  return ok();
}

/// swtpm's single-file format has a header of 12 bytes, and then the offset and the length of each
/// state, the permanent state first.
status keep_tpm_state(int disk, import_plan& of) {
  const auto content = start_of_disk(disk, 4U << 20);
  if (is_blank_disk(content)) return ok();
  const auto offset = little_endian_at(content, 12);
  const auto length = little_endian_at(content, 16);
  if (!content.starts_with("nilmptws\x01") || offset + length > content.size())
    return fail(errc::bad_request, "tpmstate0 does not contain the state of a TPM");
  if (length != 0) of.files[instances::vms::tpm_state_name] = content.substr(offset, length);
  return ok();
}

}  // namespace muster::adopt
