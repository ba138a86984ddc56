#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/texts/saved_text.hpp"
#include "storage/identity.hpp"
#include "storage/images/tarball.hpp"
#include "tools/adopt/archives.hpp"
#include "tools/adopt/source_hardware.hpp"
#include "tools/adopt/vmware.hpp"

#include <archive.h>
#include <archive_entry.h>
#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>

#include <fcntl.h>
#include <set>
#include <sstream>

/// Imports appliances in the Open Virtualization Format: a descriptor with its disks (OVF), or a
/// tar file of them (OVA).
namespace muster::adopt {

namespace {

using xml_node = boost::property_tree::ptree;

/// Returns an XML name without its namespace prefix, which differs between exporters.
std::string local_name(const std::string& name) { return name.substr(name.find(':') + 1); }

/// Returns the elements of that name at any depth.
std::vector<const xml_node*> elements_named(const xml_node& in, const std::string& name) {
  std::vector<const xml_node*> all;
  for (const auto& [called, child] : in) {
    if (called == "<xmlattr>") continue;
    if (local_name(called) == name) all.push_back(&child);
    for (const auto* below : elements_named(child, name)) all.push_back(below);
  }
  return all;
}

/// Returns the text of a child element or of an attribute.
std::string xml_value(const xml_node& of, const std::string& name) {
  for (const auto& [called, child] : of) {
    if (local_name(called) == name) return child.data();
    if (called == "<xmlattr>")
      if (auto value = xml_value(child, name); !value.empty()) return value;
  }
  return {};
}

result<xml_node> read_xml(const std::string& file) {
  constexpr std::ptrdiff_t tags_max = 4096;  // also bounds the depth of the recursion
  const auto text = storage::read_file(file, descriptor_bytes_max);
  MUSTER_TRY(text);
  const auto invalid = [](const std::string& why) {
    return fail(errc::bad_request, "Cannot read the OVF descriptor: " + why);
  };
  if (std::ranges::count(*text, '<') > tags_max)
    return invalid("it has more than " + std::to_string(tags_max) + " tags");
  try {
    namespace xml = boost::property_tree::xml_parser;
    std::istringstream in(texts::normalize_saved_text(*text));
    xml_node all;
    xml::read_xml(in, all, xml::trim_whitespace | xml::no_comments);
    return all;
  } catch (const boost::property_tree::ptree_error& e) {
    return invalid(e.what());
  }
}

/// Converts a size in an OVF descriptor to bytes.
/// @param unit "byte * 2^20", "MegaBytes", or empty for bytes
result<std::uint64_t> ovf_bytes(const std::string& count, std::string unit) {
  constexpr unsigned bits_max = 50;
  std::erase(unit, ' ');
  unit = text_rules::lower(unit);
  std::optional<std::uint64_t> shift;
  if (unit.empty() || unit == "byte") shift = 0;
  if (unit.starts_with("byte*2^")) shift = units::number(unit.substr(unit.find('^') + 1), bits_max);
  if (unit == "kilobytes" || unit == "kb") shift = 10;
  if (unit == "megabytes" || unit == "mb") shift = 20;
  if (unit == "gigabytes" || unit == "gb") shift = 30;
  const auto n =
      shift ? units::number(count, std::uint64_t{1} << (bits_max - *shift)) : std::nullopt;
  if (n && shift) return *n << *shift;
  return fail(errc::bad_request, "The OVF descriptor has the invalid size " + count + " " + unit);
}

class ovf_reader {
public:
  ovf_reader(const adopt_context& with, std::string file, const xml_node& envelope)
      : with_(with), file_(std::move(file)), envelope_(envelope) {}

  status adopt(std::vector<std::string> left_out) {
    const auto systems = elements_named(envelope_, "VirtualSystem");
    if (systems.size() != 1)
      return fail(errc::bad_request, "Cannot adopt " + with_.what + ": it describes " +
                                         std::to_string(systems.size()) +
                                         " virtual machines; export one at a time");
    const auto& system = *systems[0];
    const auto name = xml_value(system, "Name");
    one_ = {instance_name_for(name.empty() ? xml_value(system, "id") : name), machine_type};
    one_.left_out = std::move(left_out);
    MUSTER_TRY(add_items(system));
    std::vector<disk_file> disks;
    for (const auto& id : disk_ids_) {
      auto disk = find_disk(id);
      MUSTER_TRY(disk);
      disk->bus = value_in(controllers_, value_in(parents_, id));
      disks.push_back(*std::move(disk));
    }
    put_boot_disk_first(disks);
    const auto firmware = read_settings(system);
    set_firmware(
        with_,
        firmware.empty() ? !disks.empty() && disks[0].has_efi == true : firmware.starts_with("efi"),
        one_);
    for (auto& disk : disks) disk.bus = bus_for_controller(disk.bus, disk.name, one_);
    return adopt_vm(with_, one_, disks);
  }

private:
  /// Returns the id of the default deployment option, and lists the other options as left out.
  std::string default_configuration() {
    const auto all = elements_named(envelope_, "Configuration");
    std::string chosen;
    for (const auto* option : all)
      if (chosen.empty() || units::is_true(xml_value(*option, "default")))
        chosen = xml_value(*option, "id");
    for (const auto* option : all)
      if (const auto id = xml_value(*option, "id"); id != chosen)
        one_.left_out.push_back("the deployment option " + id + ": " + chosen + " is used");
    return chosen;
  }

  status add_items(const xml_node& system) {
    for (const auto* os : elements_named(system, "OperatingSystemSection"))
      if (text_rules::lower(xml_value(*os, "osType")).starts_with("arm"))
        return fail(errc::bad_request, "Cannot adopt " + with_.what +
                                           ": its architecture is ARM, and VMs run on x86_64 only");
    for (const auto* os : elements_named(system, "OperatingSystemSection"))
      set_guest_system(xml_value(*os, "osType") + xml_value(*os, "OSType"), one_);
    const auto configuration = default_configuration();
    std::set<std::string> of_other_options;
    for (const char* kind : {"Item", "StorageItem", "EthernetPortItem"})
      for (const auto* item : elements_named(system, kind)) {
        const auto options = xml_value(*item, "configuration");
        const auto bound = xml_value(*item, "bound");
        if (bound == "min" || bound == "max") continue;
        if (!options.empty() &&
            (" " + options + " ").find(" " + configuration + " ") == std::string::npos)
          of_other_options.insert(disk_id_of(*item));
        else
          MUSTER_TRY(add_item(*item));
      }
    for (const auto* disk : elements_named(envelope_, "Disk"))
      if (const auto id = xml_value(*disk, "diskId"); !of_other_options.contains(id)) add_disk(id);
    return ok();
  }

  static std::string disk_id_of(const xml_node& item) {
    const auto resource = xml_value(item, "HostResource");
    return resource.substr(resource.rfind('/') + 1);
  }

  void add_disk(const std::string& id) {
    if (std::ranges::count(disk_ids_, id) == 0) disk_ids_.push_back(id);
  }

  /// Reads the settings outside of the hardware items, and lists the unsupported ones as left out.
  /// Returns the firmware type if the descriptor names one.
  std::string read_settings(const xml_node& system) {
    std::string firmware;
    for (const char* kind : {"Config", "ExtraConfig", "Property"})
      for (const auto* setting : elements_named(system, kind))
        if (const auto key = xml_value(*setting, "key"); key == "firmware")
          firmware = xml_value(*setting, "value");
        else
          one_.left_out.push_back(key + ": " + xml_value(*setting, "value"));
    for (const auto* setting : elements_named(system, "Firmware"))
      firmware = xml_value(*setting, "type");
    for (const auto* setting : elements_named(system, "AnnotationSection"))
      one_.description = xml_value(*setting, "Annotation");
    for (const std::string section : {"EulaSection", "BootOrderSection", "OperatingSystemSection",
                                      "InstallSection", "StartupSection"})
      if (!elements_named(system, section).empty()) one_.left_out.push_back("its " + section);
    if (!elements_named(system, "Machine").empty())
      one_.left_out.emplace_back("the VirtualBox settings, except for the firmware");
    return text_rules::lower(firmware);
  }

  status add_item(const xml_node& item) {
    // The numbers are the resource types of CIM_ResourceAllocationSettingData: 3 CPU, 4 memory, 10
    // NIC, 17 and 31 disk, and 5, 6 and 20 disk controller.
    const auto type = xml_value(item, "ResourceType");
    const auto model = xml_value(item, "ResourceSubType");
    const auto title = xml_value(item, "ElementName") + xml_value(item, "Caption");
    if (type == "3") {
      one_.config["limits.cpu"] = xml_value(item, "VirtualQuantity");
    } else if (type == "4") {
      const auto unit = xml_value(item, "AllocationUnits");
      const auto bytes = ovf_bytes(xml_value(item, "VirtualQuantity"), unit.empty() ? "mb" : unit);
      MUSTER_TRY(bytes);
      one_.config["limits.memory"] = std::to_string(*bytes >> 20) + "MiB";
    } else if (type == "10") {
      add_described_nic(one_, xml_value(item, "Connection"), xml_value(item, "Address"), model);
      if (xml_value(item, "AutomaticAllocation") == "false")
        one_.left_out.push_back("that the NIC " + title + " is disconnected: it will be connected");
    } else if (type == "17" || type == "31") {
      add_disk(disk_id_of(item));
      parents_[disk_id_of(item)] = xml_value(item, "Parent");
    } else if (type == "5" || type == "6" || type == "20") {
      controllers_[xml_value(item, "InstanceID")] = model.empty() ? title : model;
    } else {
      one_.left_out.push_back("device " + title + " of resource type " + type);
    }
    return ok();
  }

  /// Returns the file name that a File element refers to. The reference is a URI, but some
  /// exporters do not percent-encode it.
  [[nodiscard]] std::string file_name_of(const xml_node& file) const {
    auto href = xml_value(file, "href");
    std::error_code none;
    if (exists(std::filesystem::path(file_).parent_path() / href, none)) return href;
    return text_rules::percent_decode(href, false).value_or(href);
  }

  result<disk_file> find_disk(const std::string& id) {
    const auto refused = [&](const std::string& why) {
      return fail(errc::bad_request, "Cannot adopt " + with_.what + ": its disk " + id + " " + why);
    };
    for (const auto* disk : elements_named(envelope_, "Disk")) {
      if (xml_value(*disk, "diskId") != id) continue;
      if (!xml_value(*disk, "parentRef").empty())
        return refused("is a delta of another one; export it without snapshots");
      const auto reference = xml_value(*disk, "fileRef");
      const auto bytes =
          ovf_bytes(xml_value(*disk, "capacity"), xml_value(*disk, "capacityAllocationUnits"));
      if (reference.empty())
        return bytes ? result<disk_file>(disk_file{"", "raw", *bytes}) : bytes.error();
      for (const auto* file : elements_named(envelope_, "File")) {
        if (xml_value(*file, "id") != reference) continue;
        if (!xml_value(*file, "chunkSize").empty())
          return refused("is split into chunks; export it as one file");
        auto found = disk_beside(with_, file_, file_name_of(*file), one_);
        if (found && bytes && *bytes > found->bytes)
          one_.left_out.push_back("the capacity of disk " + id + ", " + std::to_string(*bytes) +
                                  " bytes: it keeps the size of its file");
        return found;
      }
    }
    return refused("has no file in the descriptor");
  }

  const adopt_context& with_;
  const std::string file_;
  const xml_node& envelope_;
  import_plan one_;
  string_map controllers_;             ///< the models of the disk controllers, by item id
  string_map parents_;                 ///< the item id of the controller, by disk id
  std::vector<std::string> disk_ids_;  ///< the VM's disks, in the order of the hardware items
};

status adopt_descriptor(const adopt_context& with, const std::string& file) {
  const auto envelope = read_xml(file);
  MUSTER_TRY(envelope);
  std::vector<std::string> left_out;
  if (std::error_code none; exists(std::filesystem::path(file).replace_extension(".mf"), none))
    left_out.emplace_back("its manifest: checksums and signatures are not verified");
  return ovf_reader(with, file, *envelope).adopt(std::move(left_out));
}

/// Unpacks the regular files of an OVA into a directory, and returns the descriptor's path.
result<std::string> unpack_ova(const adopt_context& with, const std::string& into) {
  constexpr int files_max = 256;
  const auto in = open_archive(with.what, true);
  MUSTER_TRY(in);
  std::string descriptor;
  archive_entry* entry = nullptr;
  for (int n = 0, code = 0; (code = archive_read_next_header(in->get(), &entry)) != ARCHIVE_EOF;
       ++n) {
    if (code < ARCHIVE_WARN || n == files_max)
      return fail(errc::bad_request, "Cannot unpack " + with.what +
                                         ": it is damaged, or has more than " +
                                         std::to_string(files_max) + " files");
    const auto name = storage::clean_name(archive_entry_pathname(entry));
    MUSTER_TRY(name);
    if (archive_entry_filetype(entry) != AE_IFREG) continue;
    const auto path = into + "/" + std::filesystem::path(*name).filename().string();
    const storage::descriptor file(
        ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (file.fd < 0)
      return fail(errc::bad_request, "Cannot unpack " + *name + ": " + std::strerror(errno));
    MUSTER_TRY(write_sparse(in->get(), file.fd, with.work_dir));
    if (descriptor.empty() && has_extension(path, ".ovf")) descriptor = path;
  }
  return descriptor;
}

}  // namespace

status adopt_ovf(const adopt_context& with) { return adopt_descriptor(with, with.what); }

status adopt_ova(const adopt_context& with) {
  auto directory = with.work_dir + "/muster-adopt-XXXXXX";
  if (!::mkdtemp(directory.data()))
    return fail(errc::refused, "Cannot write to " + with.work_dir + ": " + std::strerror(errno) +
                                   "; choose another --work-dir");
  const auto descriptor = unpack_ova(with, directory);
  auto done = descriptor ? adopt_descriptor(with, *descriptor) : descriptor.error();
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
  return done;
}

}  // namespace muster::adopt
