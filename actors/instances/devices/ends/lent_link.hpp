#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/devices/ends/interfaces.hpp"

#include <optional>

/// Lends host interfaces to containers for exclusive use, and restores their settings afterwards.
namespace muster::instances {

/// The interface settings that can change while a container has the interface. Empty: unknown.
struct link_sizes {
  std::string hwaddr;
  std::string mtu;
  std::string queue;
};

/// Returns the settings of an interface in the host's namespace.
std::optional<link_sizes> sizes_of(const std::string& link);
/// Sets the values that are not empty.
status resize_interface(const netns& where, const std::string& name, const link_sizes& to);

/// Records the interface's original settings in the container's directory. An existing record is
/// kept, because the container may have changed the settings since.
void lend(const container& c, const nic& n);
link_sizes sizes_before(const container& c, const nic& n);
/// Moves the interface from a running container back to the host, even if it was renamed.
/// @errors errc::refused: the interface is no longer in the container
status take_back(const container& c, const nic& n, pid_t init);
/// Records the interface's index inside the container, which can differ from that on the host.
void note_inside(const container& c, const nic& n, pid_t init);
/// Pins the network namespace that contains the interface. A virtual interface would otherwise be
/// destroyed with the container.
void hold_network(const container& c, const nic& n, pid_t init);
/// Returns an interface to the host from the namespace that the container had before it rebooted.
void take_left_back(const container& c, const nic& n);
/// Returns all interfaces of a stopped container to the host.
void take_all_back(const container& c);

}  // namespace muster::instances
