#pragma once
#include "schemas/box/container.hpp"

#include <optional>
#include <sys/types.h>

/// What the DHCP servers of this member's networks know of its instances: a file for each interface
/// in DIR/networks/NETWORK/dnsmasq.hosts, named as Incus names them, which dnsmasq reads when it
/// comes.
namespace muster::instances {

/// Whom dnsmasq runs as once it has begun: its name and id. It reads the files there and owns
/// nothing else. None: this server has no such user.
std::optional<std::pair<std::string, unsigned>> dhcp_user();
std::string reservations_folder(const std::string& data_dir, const std::string& network);
/// Beside that: names of those that take no lease, as /etc/hosts has them.
inline constexpr const char* static_names_folder = "dnsmasq.names";
/// Its interfaces have their names and addresses from now on.
void reserve(const container& c);
/// Updates the container's DHCP reservations without listing their directories again.
/// @param existing the result of `all_reservation_files`
void reserve(const container& c, const std::vector<std::string>& existing);
/// Nobody here has them any more.
void release(const container& c);
/// The file of each reservation that a container has.
std::vector<std::string> reservation_files(const container& c);
/// All that are there.
std::vector<std::string> all_reservation_files(const std::string& data_dir);
/// Its address is free. @param file one of these
void drop_reservation(const std::string& data_dir, const std::string& file);
/// IPv4 addresses that the DHCP server of a network has given out, by MAC address.
string_map lent_addresses(const std::string& data_dir, const std::string& network);
/// Those that have an address of their own.
std::vector<reservation> fixed_addresses(const std::string& data_dir, const std::string& network);

/// The DHCP server of a bridge; 0: it does not run.
pid_t dhcp_server_of(const std::string& data_dir, const std::string& network);
std::string dhcp_pid_file(const std::string& data_dir, const std::string& network);

}  // namespace muster::instances
