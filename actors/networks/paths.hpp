#pragma once
#include <string>

/// The paths of network files below the data directory.
namespace muster::networks {

/// Returns the directory for the files of one network.
/// @param place the network's name on this member: see schemas/network_local_names.hpp
inline std::string network_directory(const std::string& data_dir, const std::string& place) {
  return data_dir + "/networks/" + place;
}
inline std::string keepalived_pid_file(const std::string& data_dir) {
  return data_dir + "/networks/chassis.pid";
}

}  // namespace muster::networks
