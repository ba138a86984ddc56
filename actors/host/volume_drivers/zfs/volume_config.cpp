#include "actors/host/volume_drivers/zfs/volume_config.hpp"

#include "actors/host/volume_drivers/zfs/commands.hpp"
#include "schemas/basic/units.hpp"

#include <bit>

namespace muster::zfs {

namespace {

bool is_record_size(std::string_view text) {
  const auto bytes = units::bytes(text).value_or(0);
  return std::has_single_bit(bytes) && bytes >= 512 && bytes <= (16U << 20);
}

}  // namespace

std::vector<config_key> volume_keys() {
  using namespace key_columns;
  constexpr value_kind record_size{"string", is_record_size};
  constexpr value_kind only_true{"bool", [](std::string_view v) { return units::flag(v) == true; }};
  constexpr value_kind only_false{"bool",
                                  [](std::string_view v) { return units::flag(v) == false; }};
  return {{"zfs.block_mode", only_false, acts, harmless, allowed,
           "Whether the volume is a zvol; only false is supported", "false"},
          {"zfs.blocksize", record_size, acts, harmless, allowed,
           "Record size of new files: a power of two from 512B to 16MiB"},
          {"zfs.delegate", only_false, acts, harmless, allowed,
           "Whether containers manage the dataset; only false is supported", "false"},
          {"zfs.remove_snapshots", values::flag, acts, harmless, allowed,
           "Whether a restore may delete newer snapshots; it never needs to", "false"},
          {"zfs.reserve_space", only_false, acts, harmless, allowed,
           "Whether the size is reserved; only false is supported", "false"},
          {"zfs.use_refquota", only_true, acts, harmless, allowed,
           "Whether the size excludes snapshots; only true is supported", "true"}};
}

status set_record_size(const std::string& dataset, const std::string& size) {
  const auto bytes = units::bytes(size).value_or(0);
  return bytes == 0 ? run({"zfs", "inherit", "recordsize", dataset})
                    : run({"zfs", "set", "recordsize=" + std::to_string(bytes), dataset});
}

}  // namespace muster::zfs
