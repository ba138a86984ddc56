#pragma once
#include "actors/host/instance_devices/interfaces.hpp"
#include "schemas/box/container.hpp"

#include <optional>

/// Lends host interfaces to containers for exclusive use, and restores their settings afterwards.
namespace muster::instances {

/// The interface settings that can change while a container has the interface. An empty value is
/// unknown.
struct interface_settings {
  std::string hwaddr;
  std::string mtu;
  std::string queue;
};

/// Returns the settings of an interface in the host's namespace.
std::optional<interface_settings> read_interface_settings(const std::string& link);
/// Applies the non-empty values of `to` to the interface.
status apply_interface_settings(const netns& where, const std::string& name,
                                const interface_settings& to);

/// Records the interface's original settings in the container's directory. An existing record is
/// kept, because the container may have changed the settings since.
/// @errors the record cannot be written. The interface must then stay on the host, because nothing
/// could restore its name and settings
status record_borrowed_interface(const container& c, const nic& n);
interface_settings original_settings(const container& c, const nic& n);
/// Moves the interface from a running container back to the host, even if it was renamed.
/// @errors errc::refused: the interface is no longer in the container
status return_interface_to_host(const container& c, const nic& n, pid_t init);
/// Records the interface's index inside the container, which can differ from its index on the host.
void record_container_ifindex(const container& c, const nic& n, pid_t init);
/// Pins the network namespace that contains the interface. A virtual interface would otherwise be
/// destroyed with the container.
void pin_network_namespace(const container& c, const nic& n, pid_t init);
/// Returns an interface to the host from the namespace that the container had before it rebooted.
void return_interface_after_reboot(const container& c, const nic& n);
/// Returns all interfaces of a stopped container to the host.
void return_all_interfaces(const container& c);

}  // namespace muster::instances
