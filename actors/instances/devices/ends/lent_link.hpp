#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/devices/ends/interfaces.hpp"

#include <optional>

/// Interfaces of the server that containers have for themselves, and come back as they were.
namespace muster::instances {

/// What can be changed of one while a container has it. Empty: not known.
struct link_sizes {
  std::string hwaddr;
  std::string mtu;
  std::string queue;
};

/// Of one that is on the server now.
std::optional<link_sizes> sizes_of(const std::string& link);
/// Sets the values that are not empty.
status resize_interface(const netns& where, const std::string& name, const link_sizes& to);

/// Notes what it is like, in the container's folder. What is noted first counts: later it may be
/// what the container has made of it.
void lend(const container& c, const nic& n);
link_sizes sizes_before(const container& c, const nic& n);
/// From a container that runs, whatever it is called there by now.
/// @errors errc::refused: it is not there any more
status take_back(const container& c, const nic& n, pid_t init);
/// Once it is in the container: notes its number there, which can be another than here.
void note_inside(const container& c, const nic& n, pid_t init);
/// Keeps the network in which it is now: else one that somebody has made ends with the container.
void hold_network(const container& c, const nic& n, pid_t init);
/// One that lies where the container was before it started itself anew.
void take_left_back(const container& c, const nic& n);
/// All that a container has had that has ended.
void take_all_back(const container& c);

}  // namespace muster::instances
