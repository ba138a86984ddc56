#pragma once
#include "actors/keeper/driver.hpp"

/// Storage drivers: a file each beside this one, and a row each in pool_drivers.cpp.
namespace muster::keeper {

/// `make` and `remove` run programs: each call blocks, and can be repeated.
struct pool_driver : driver {
  /// Keys that `make` may choose: one that is unset stays as it was chosen.
  std::vector<std::string_view> chosen{};
  /// Makes, or makes sure of, or changes. Gives the member's keys that were chosen here.
  std::function<result<string_map>(const wish&)> make;
  std::function<status(const wish&)> remove;
  std::vector<std::string> programs;  ///< of the system, that it needs to make a pool by itself
  /// What speaks against a source on this server, seen without making anything.
  std::function<status(const wish&)> check_source = [](const wish&) { return ok(); };
};

const std::vector<pool_driver>& pool_drivers();
/// Those whose programs are on this server: what clients are offered.
std::vector<std::string_view> pool_drivers_here();

}  // namespace muster::keeper
