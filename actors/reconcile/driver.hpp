#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/config_key.hpp"
#include "schemas/state_view.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

/// The definitions that storage drivers and network types share. Each driver or type is described
/// by a struct in a static list.
namespace muster::keeper {

/// A request to create, update or remove a storage pool on this server.
struct pool_request {
  std::string data_dir;
  std::string name;
  string_map config;                 ///< cluster-wide and member-specific keys, merged
  std::optional<string_map> before;  ///< the configuration that was last applied
  /// The cluster state says that the pool was already created, so it must not be created again.
  bool was_made = false;
  std::string cluster{};  ///< the cluster's UUID
  std::string server{};   ///< this member's name
  /// The file that marks the pool as this server's was written earlier: see pool_places.hpp.
  bool has_mark = false;
  bool is_in_use = false;             ///< the cluster state has objects in this pool on this member
  std::vector<std::string> others{};  ///< names of all other pools
  bool is_deleted =
      false;  ///< the pool is removed from the whole cluster, not only from this server
  [[nodiscard]] std::string value(const std::string& key, const std::string& otherwise = {}) const {
    const auto at = config.find(key);
    return at == config.end() || at->second.empty() ? otherwise : at->second;
  }
};

using random_source = std::function<std::uint64_t()>;

/// The configuration of a storage driver or a network type. Does no I/O.
struct driver {
  std::string_view name;  ///< the driver's name, as users write it
  std::vector<config_key> keys;
  /// Fills in the default values of a new pool or network.
  std::function<void(const state_view&, string_map& config, const random_source&)> fill =
      [](const auto&...) {};
  /// Checks dependencies between keys, where at least one of the keys has changed.
  /// @errors errc::bad_request
  std::function<status(const string_map& before, const string_map& config)> check =
      [](const auto&...) { return ok(); };
  /// The lowest format level of the cluster that guarantees that all members know the driver.
  std::uint32_t since_level = 0;
};

/// Returns the driver with that name, or null if this build has none.
template <class Driver>
const Driver* find_driver(const std::vector<Driver>& all, std::string_view name) {
  const auto at =
      std::find_if(all.begin(), all.end(), [&](const Driver& d) { return d.name == name; });
  return at == all.end() ? nullptr : &*at;
}

}  // namespace muster::keeper
