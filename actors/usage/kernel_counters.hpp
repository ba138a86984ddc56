#pragma once
#include "actors/instances/drivers/drivers.hpp"
#include "actors/usage/series.hpp"
#include "schemas/state_view.hpp"

/// Reads the usage of this server and of its instances from the kernel.
namespace muster::usage {

struct capacity {
  std::uint64_t used = 0;
  std::uint64_t total = 0;
};

/// Counts only physical disks and network cards, because virtual devices repeat their traffic.
/// @param root the directory with `proc` and `sys`, for tests
counter_reading read_host_counters(const std::string& root = {});
counter_reading read_instance_counters(const state_view& s, const instance& i,
                                       const instances::usage& process,
                                       const std::string& data_dir);
/// Adds up the file systems of the data directory and of the pools that are not shared.
capacity read_local_storage(const state_view& s, const std::string& data_dir,
                            const std::set<std::string>& skipped_pools);
/// Returns the local pools that are short of space or inodes, except those on the data
/// directory's file system.
std::vector<std::string> find_full_pools(const state_view& s, const std::string& data_dir,
                                         const std::set<std::string>& skipped_pools);

}  // namespace muster::usage
