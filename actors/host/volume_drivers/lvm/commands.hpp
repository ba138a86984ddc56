#pragma once
#include "schemas/basic/result.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace muster::lvm {

inline constexpr const char* package = "lvm2, with thin-provisioning-tools";
inline constexpr std::chrono::minutes command_timeout{2};

/// Runs a subcommand of `lvm`.
result<std::string> output_of(std::vector<std::string> command);
status run(std::vector<std::string> command);
bool is_missing(const failure& error);

struct logical_volume {
  std::string name;
  std::string attributes;  ///< `lv_attr` of lvs(8)
  std::string thin_pool;
  std::vector<std::string> tags;
  std::uint64_t thin_id = 0;
  std::uint64_t bytes = 0;
  std::uint64_t chunk_bytes = 0;
  double data_percent = 0;
  double metadata_percent = 0;
};
using listing = std::vector<logical_volume>;
result<listing> parse_listing(const std::string& text);
/// Lists a volume group, or one of its volumes, in the order of their creation.
result<listing> list(const std::string& what);

struct thin_pool {
  /// @param location GROUP/NAME
  explicit thin_pool(const std::string& location);
  std::string group;
  std::string name;
  [[nodiscard]] std::string path(const std::string& volume) const { return group + "/" + volume; }
  /// Returns the device of an active volume.
  [[nodiscard]] std::string device(const std::string& volume) const;
  /// Returns the name of the volume with the pool's own file system.
  [[nodiscard]] std::string own_volume() const { return "muster-" + name; }
  [[nodiscard]] status activate(const std::string& volume) const;
  [[nodiscard]] status create(const std::string& volume, std::uint64_t bytes) const;
  /// Succeeds if the volume does not exist.
  [[nodiscard]] status remove(const std::string& volume) const;
  [[nodiscard]] result<logical_volume> describe(const std::string& volume) const;
};

}  // namespace muster::lvm
