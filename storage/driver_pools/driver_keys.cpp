#include "storage/driver_pools/driver_keys.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"

#include <algorithm>
#include <sstream>

namespace muster::storage {

namespace {

std::string file_system_in(const string_map& config, const char* key) {
  const auto name = value_in(config, key);
  return name.empty() ? "ext4" : name;
}

}  // namespace

bool has_same_format(const string_map& one, const string_map& other) {
  return std::ranges::all_of(
      creation_keys, [&](const char* key) { return value_in(one, key) == value_in(other, key); });
}

void add_driver_defaults(const storage_pool& pool, string_map& config) {
  const auto add = [&](std::string_view prefix) {
    for (const auto& [key, value] : pool.config)
      if (key.starts_with(prefix)) config.try_emplace(key.substr(key.find('.') + 1), value);
  };
  add("volume.zfs.");
  add("volume.btrfs.");
  if (pool.driver == "zfs" && !units::is_true(value_in(config, "zfs.block_mode"))) return;
  add("volume.block.filesystem");
  // The pool's options are meant for the pool's file system.
  if (file_system_in(config, "block.filesystem") ==
      file_system_in(pool.config, "volume.block.filesystem"))
    add("volume.block.");
}

string_map root_volume_keys(const string_map& instance_config) {
  string_map found;
  for (const auto& [full, value] : instance_config) {
    if (!full.starts_with(volume_notes)) continue;
    const auto key = full.substr(volume_notes.size());
    if (key.starts_with("zfs.") || key.starts_with("block.") || key.starts_with("btrfs.") ||
        key == "size")
      found[key] = value;
  }
  return found;
}

std::string keys_as_lines(const string_map& config) {
  std::string text;
  for (const auto& [key, value] : config)
    if (key.find_first_of("=\n") == std::string::npos && value.find('\n') == std::string::npos)
      text += key + "=" + value + "\n";
  return text;
}

string_map keys_in_lines(const std::string& text) {
  string_map config;
  std::istringstream lines(text);
  for (std::string key, value; std::getline(lines, key, '=') && std::getline(lines, value);)
    config[key] = value;
  return config;
}

}  // namespace muster::storage
