#pragma once
#include <cstdint>
#include <string>

/// A clock in seconds that advances while this host runs, independent of the wall clock. It starts
/// at the wall time of its first use, and DIR/running-clock keeps it across reboots. Any process
/// may read it.
namespace muster::storage {

/// The minimum value of the running clock: 1 January 2020, in seconds since the epoch.
constexpr std::uint64_t running_since_s = 1'577'836'800;
std::uint64_t running_s(const std::string& data_dir);

}  // namespace muster::storage
