#pragma once
#include "actors/host/process/process.hpp"

#include <sstream>

namespace muster::ceph {

inline constexpr const char* package = "ceph-common";
inline constexpr std::chrono::seconds command_timeout{60};
/// Clones need `layering`. Deleting a large thin image is quick only with `object-map`, which needs
/// `exclusive-lock`.
inline constexpr const char* default_features =
    "layering,exclusive-lock,object-map,fast-diff,deep-flatten";

/// Runs Ceph's programs for one pool.
struct connection {
  /// @param location the fields below, separated by spaces
  explicit connection(const std::string& location) {
    std::istringstream(location) >> cluster >> user >> pool >> scope >> data_pool;
  }
  std::string cluster;
  std::string user;
  std::string pool;
  std::string scope;  ///< tells apart the storage pools that use the same OSD pool
  std::string data_pool;

  /// @errors errc::not_found if the object of the command does not exist
  [[nodiscard]] result<std::string> output_of(std::vector<std::string> command,
                                              std::chrono::seconds timeout = command_timeout) const;
  [[nodiscard]] status run(std::vector<std::string> command,
                           std::chrono::seconds timeout = command_timeout) const;
  /// Like `run`, but succeeds if the object does not exist.
  [[nodiscard]] status remove(std::vector<std::string> command,
                              std::chrono::seconds timeout = command_timeout) const;
  /// Sends JSON commands to the monitors until one fails, and returns the output of the last one.
  [[nodiscard]] result<std::string> ask_monitor(const std::vector<std::string>& commands) const;
  /// Atomically removes an omap key if its value has the prefix, and the object with its last key.
  [[nodiscard]] status remove_key_if(const std::string& object, const std::string& key,
                                     const std::string& prefix) const;
  /// Runs a command that creates an image.
  [[nodiscard]] status create(std::vector<std::string> command,
                              const std::string& features = {}) const;
  [[nodiscard]] std::string path(const std::string& image) const { return pool + "/" + image; }
};

bool is_ceph_name(std::string_view name);

}  // namespace muster::ceph
