#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/config_key.hpp"
#include "schemas/state_view.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

/// What storage drivers and network types have in common. Each is a value in a table.
namespace muster::keeper {

/// A pool that this server is to create, update or remove.
struct pool_request {
  std::string data_dir;
  std::string name;
  string_map config;                 ///< cluster-wide and member-specific keys, merged
  std::optional<string_map> before;  ///< the configuration that was last applied
  bool was_made = false;   ///< the records say that the pool exists, so it is not recreated
  std::string cluster{};   ///< uuid
  std::string server{};    ///< this member's name
  bool has_mark = false;   ///< the pool was marked before: see pool_places.hpp
  bool is_in_use = false;  ///< the records have objects in this pool on this member
  std::vector<std::string> others{};  ///< names of all other pools
  [[nodiscard]] std::string value(const std::string& key, const std::string& otherwise = {}) const {
    const auto at = config.find(key);
    return at == config.end() || at->second.empty() ? otherwise : at->second;
  }
};

using random_source = std::function<std::uint64_t()>;

/// The configuration of a storage driver or a network type. Pure.
struct driver {
  std::string_view name;  ///< as users write it
  std::vector<config_key> keys;
  /// Fills in the default values of a new pool or network.
  std::function<void(const state_view&, string_map& config, const random_source&)> fill =
      [](const auto&...) {};
  /// Checks dependencies between keys, where at least one of the keys has changed.
  /// @errors errc::bad_request
  std::function<status(const string_map& before, const string_map& config)> check =
      [](const auto&...) { return ok(); };
  std::uint32_t since_level = 0;  ///< below this level, some members do not know the driver
};

/// Returns the driver with that name, or null if this build has none.
template <class Driver>
const Driver* find_driver(const std::vector<Driver>& all, std::string_view name) {
  const auto at =
      std::find_if(all.begin(), all.end(), [&](const Driver& d) { return d.name == name; });
  return at == all.end() ? nullptr : &*at;
}

}  // namespace muster::keeper
