#include "actors/host/qemu/hardware_file.hpp"

#include "actors/host/limits/limit_text.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/nic_text.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

namespace muster::instances::vms {

namespace {

constexpr std::pair<const char*, std::uint64_t base_hardware::*> hardware_numbers[]{
    {"ports", &base_hardware::ports},         {"cpus_max", &base_hardware::cpus_max},
    {"first_mib", &base_hardware::first_mib}, {"most_mib", &base_hardware::most_mib},
    {"cpus", &base_hardware::cpus},           {"mib", &base_hardware::mib},
    {"queues", &base_hardware::queues}};
constexpr std::pair<const char*, bool base_hardware::*> hardware_flags[]{
    {"kvm", &base_hardware::has_kvm},
    {"screen", &base_hardware::has_screen},
    {"basic", &base_hardware::is_basic},
    {"windows", &base_hardware::is_windows},
    {"lacks_virtio", &base_hardware::lacks_virtio},
    {"shared_memory", &base_hardware::has_shared_memory},
    {"huge_pages", &base_hardware::has_huge_pages},
    {"iommu", &base_hardware::has_iommu},
    {"hides_virtualization", &base_hardware::hides_virtualization},
    {"startup_commands", &base_hardware::has_startup_commands},
    {"tpm", &base_hardware::has_tpm},
    {"watchdog", &base_hardware::has_watchdog}};
constexpr std::pair<const char*, std::string base_hardware::*> hardware_texts[]{
    {"processor", &base_hardware::processor},
    {"firmware", &base_hardware::firmware},
    {"topology", &base_hardware::topology},
    {"memory_hotplug", &base_hardware::memory_hotplug},
    {"machine", &base_hardware::machine},
    {"cpu_vendor", &base_hardware::cpu_vendor},
    {"generation_id", &base_hardware::generation_id}};

}  // namespace

status store_hardware(const std::string& directory, const hardware& of) {
  const auto& b = of.base;
  json_writer w;
  w.begin_object().field("raw", b.raw);
  for (const auto& [name, flag] : hardware_flags) w.field(name, b.*flag);
  for (const auto& [name, text] : hardware_texts) w.field(name, b.*text);
  for (const auto& [name, number] : hardware_numbers) w.field(name, b.*number);
  w.field("failed", of.failed).key("added_mib").begin_array();
  for (const auto mib : b.added_mib) w.value(std::to_string(mib));
  w.end_array().key("parts").begin_array();
  for (const auto& [name, one] : of.devices) {
    w.begin_object().field("name", name).field("fixed", one.attributes).field("loose", one.limits);
    w.field("slot", one.slot).field("boot", one.boot).field("leaving", one.is_leaving);
    w.field("disconnected", !one.is_connected).field("io_engine", one.io_engine).end_object();
  }
  return storage::write_passing_file(directory + hardware_name, w.end_array().end_object().take());
}

result<hardware> load_hardware(const std::string& directory) {
  const auto text = storage::read_file(directory + hardware_name);
  const auto json = text ? json_object::parse(*text) : text.error();
  MUSTER_TRY(json);
  hardware all;
  auto& b = all.base;
  // Fields that an earlier release did not write keep their defaults.
  for (const auto& [name, flag] : hardware_flags) b.*flag = json->flag(name, b.*flag);
  for (const auto& [name, value] : hardware_texts) b.*value = json->text(name, b.*value);
  b.raw = json->list("raw").value_or(std::vector<std::string>{});

  for (const auto& [name, number] : hardware_numbers)
    if (json->has(name)) b.*number = static_cast<std::uint64_t>(json->number(name));
  for (const auto& mib : json->list("added_mib").value_or(std::vector<std::string>{}))
    b.added_mib.push_back(units::number(mib).value_or(0));
  for (const auto& one : json->objects("parts").value_or(std::vector<json_object>{}))
    all.devices[one.text("name")] = {one.map("fixed").value_or(string_map{}),
                                     one.map("loose").value_or(string_map{}),
                                     static_cast<std::uint64_t>(one.number("slot")),
                                     static_cast<std::uint64_t>(one.number("boot")),
                                     one.flag("leaving"),
                                     !one.flag("disconnected"),
                                     one.text("io_engine")};
  // Earlier releases wrote addresses as the user spelled them, which must not count as a change.
  for (auto& [name, one] : all.devices)
    if (const auto way = one.attributes.find("way"); way != one.attributes.end())
      way->second = nic_text::to_connection(nic_text::from_connection(way->second));
  for (auto& [name, one] : all.devices) {
    one.reads = limit_text::from_drive_record(one.limits, "read");
    one.writes = limit_text::from_drive_record(one.limits, "write");
  }
  all.failed = json->map("failed").value_or(string_map{});
  return all;
}

status store_copy_outcome(const std::string& directory, const copy_outcome& of) {
  json_writer w;
  w.begin_object().field("frozen", of.is_frozen).field("fault", of.is_fault);
  return storage::write_passing_file(directory + run_name + last_copy_name,
                                     w.field("reason", of.reason).end_object().take());
}

std::optional<copy_outcome> load_copy_outcome(const std::string& directory) {
  const auto text = storage::read_file(directory + run_name + last_copy_name);
  const auto json = text ? json_object::parse(*text) : text.error();
  if (!json) return std::nullopt;
  return copy_outcome{json->flag("frozen"), json->flag("fault"), json->text("reason")};
}

}  // namespace muster::instances::vms
