#pragma once
#include "actors/keeper/driver.hpp"

/// Storage drivers: a file each beside this one, and a row each in pool_drivers.cpp.
namespace muster::keeper {

struct pool_driver : driver {
  std::vector<std::string> programs;  ///< of the system, that it needs to make a pool by itself
  /// What speaks against a source on this server, seen without making anything.
  std::function<status(const wish&)> check_source = [](const wish&) { return ok(); };
};

const std::vector<pool_driver>& pool_drivers();
/// Those whose programs are on this server: what clients are offered.
std::vector<std::string_view> pool_drivers_here();

}  // namespace muster::keeper
