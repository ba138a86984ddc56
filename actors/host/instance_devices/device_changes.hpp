#pragma once
#include "schemas/box/container.hpp"

/// From the devices that a running container has to those that it is to have. Pure.
namespace muster::instances {

struct device_changes {
  std::vector<disk> disks_off;    ///< the innermost first
  std::vector<disk> disks_on;     ///< the outermost first
  std::vector<disk> disks_tuned;  ///< disks in memory that stay mounted
  std::vector<nic> nics_off;
  std::vector<nic> nics_on;
  std::vector<nic> nics_tuned;  ///< stay, with other rates, sizes or names on the server
  std::vector<proxy> proxies_off;
  std::vector<proxy> proxies_on;
  [[nodiscard]] bool is_none() const;
};

/// Interfaces that may have any name get what they have `there`, or the first that is free.
void name_nics(std::vector<nic>& wanted, const std::vector<nic>& there = {});
/// @param wanted with names
device_changes changes_between(const container& there, const container& wanted);

}  // namespace muster::instances
