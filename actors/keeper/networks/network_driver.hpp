#pragma once
#include "actors/keeper/driver.hpp"

/// Types of networks: a file each beside this one, and a row each in network_drivers.cpp. What the
/// log and containers have to know of them is in schemas/network_kinds.hpp.
namespace muster::keeper {

/// An address that a network has given out on this server.
struct lease {
  std::string hostname;  ///< empty: it said none
  std::string hwaddr;
  std::string address;
  const char* type = "dynamic";  ///< or "static", "gateway"
};

struct network_driver : driver {
  /// What one that was made does not have any more, in words; empty: nothing.
  std::function<std::string(const wish&)> missing = [](const wish&) { return std::string{}; };
  /// What another firewall keeps from containers on it; empty: nothing that is known.
  std::function<std::string(const std::string& name)> kept_from = [](const std::string&) {
    return std::string{};
  };
  /// Gives what was made its new name, before the rest of the old is removed and the new is made.
  /// If it fails, all is as it was.
  std::function<status(const wish& old, const wish& next)> rename = [](const auto&...) {
    return ok();
  };
  /// Null: others give out its addresses.
  std::function<std::vector<lease>(const std::string& data_dir, const network&)> leases;
};

const std::vector<network_driver>& network_drivers();

}  // namespace muster::keeper
