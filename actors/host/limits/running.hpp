#pragma once
#include "storage/instances/container_files.hpp"

#include <set>

/// What runs from a data directory, whatever name it was reached by. Needs no liblxc.
namespace muster::instances {

struct running_container {
  std::string name;
  process_mark init;
  process_mark monitor;
  int patience_s = 30;  ///< as in its `run`
  bool is_machine = false;
};

/// By their `run` files, also of those that an earlier reset has put aside, and by the titles of
/// liblxc's monitors.
/// @param only if set, no other instance's files are read
std::vector<running_container> running_in(const std::string& data_dir,
                                          const std::set<object_id>* only = nullptr);
/// Returns the instances that were started from this path, and whose directories are gone from it.
std::vector<running_container> running_without_files(const std::string& data_dir);
std::string names_of(const std::vector<running_container>& all);
/// Asks them to shut down, and kills those that have not in the time that each was given.
status end_running(const std::string& data_dir, const std::vector<running_container>& all);

}  // namespace muster::instances
