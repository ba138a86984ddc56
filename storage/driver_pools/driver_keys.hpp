#pragma once
#include "schemas/records.hpp"

/// The volume keys that storage drivers interpret. Does no I/O.
namespace muster::storage {

/// The keys that take effect when a volume is created, and cannot be changed later.
inline constexpr const char* creation_keys[] = {"block.filesystem", "block.create_options",
                                                "zfs.block_mode"};

/// Returns whether a clone of one volume has the file system that the other configuration asks for.
bool has_same_format(const string_map& one, const string_map& other);
/// Adds those `volume.zfs.*` and `volume.block.*` keys of a pool that apply to the volume.
void add_driver_defaults(const storage_pool& pool, string_map& config);
/// Returns the driver keys, and the size, of the root volume in an instance's configuration.
string_map root_volume_keys(const string_map& instance_config);

/// Returns one KEY=VALUE line for each key. Leaves out keys that contain a line break.
std::string keys_as_lines(const string_map& config);
string_map keys_in_lines(const std::string& text);

}  // namespace muster::storage
