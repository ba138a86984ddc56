#pragma once
#include "actors/instances/devices/ends/in_turn.hpp"
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>
#include <sys/types.h>
#include <vector>

namespace muster::instances {

using command_words = std::vector<std::string>;

/// As a process with a deadline. @errors errc::refused with what it said
status run(const command_words& command);
/// The file by which the network of a process is entered.
std::string network_of(pid_t process);
/// Whether the file is one by which a network is entered. One that was left behind when the host
/// restarted is an ordinary one.
bool is_network(const std::string& file);
/// Whether this server has an interface of that name.
bool is_link(const std::string& name);
/// Among the interfaces of a network.
result<std::string> say_in(const std::string& network, const command_words& command);
status run_in(const std::string& network, const command_words& command);
status run_in(pid_t init, const command_words& command);

}  // namespace muster::instances
