#include "actors/host/qemu/drives.hpp"

#include "actors/host/limits/limit_text.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::instances::vms {

namespace {

drive_kind drive_kind_of(const string_map& device, const volume* attached) {
  if (const auto path = value_in(device, "path"); !path.empty())
    return path == "/" ? drive_kind::root : drive_kind::share;
  const auto source = value_in(device, "source");
  const bool is_iso = attached != nullptr ? attached->content == "iso"
                                          : source.starts_with('/') && source.ends_with(".iso");
  return is_iso ? drive_kind::cdrom : drive_kind::disk;
}

}  // namespace

drive parse_drive(const std::string& name, const string_map& device, const volume* attached) {
  auto stored_limits = limit_text::to_drive_record(device);
  return {.device = name,
          .kind = drive_kind_of(device, attached),
          .pool = value_in(device, "pool"),
          .source = value_in(device, "source"),
          .bus = value_in(device, "io.bus"),
          .cache = value_in(device, "io.cache"),
          .wwn = value_in(device, "wwn"),
          .is_read_only = units::is_true(value_in(device, "readonly")),
          .is_shared =
              attached != nullptr && units::is_true(value_in(attached->config, "security.shared")),
          .size_bytes = value_in(device, "size").empty() ? std::nullopt
                                                         : units::bytes(value_in(device, "size")),
          .state_bytes_max = units::bytes(value_in(device, "size.state")).value_or(0),
          .read = limit_text::from_drive_record(stored_limits, "read"),
          .write = limit_text::from_drive_record(stored_limits, "write"),
          .stored_limits = std::move(stored_limits)};
}

std::uint64_t root_disk_bytes(const vm_part& vm) {
  constexpr std::uint64_t default_bytes = 10ULL << 30;
  constexpr std::uint64_t sector = 4096;
  for (const auto& one : vm.drives)
    if (const auto bytes = one.size_bytes.value_or(0); one.kind == drive_kind::root && bytes != 0)
      return (bytes + sector - 1) / sector * sector;
  return default_bytes;
}

bool has_root_disk_size(const vm_part& vm) {
  return std::ranges::any_of(vm.drives, [](const drive& one) {
    return one.kind == drive_kind::root && one.size_bytes.has_value();
  });
}

std::uint64_t root_bytes_of(const device_map& devices) {
  vm_part vm;
  for (const auto& [name, device] : devices) vm.drives.push_back(parse_drive(name, device));
  return root_disk_bytes(vm);
}

}  // namespace muster::instances::vms
