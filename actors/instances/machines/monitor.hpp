#pragma once
#include "actors/instances/machines/hardware.hpp"

/// The process that stays beside a machine, as liblxc's monitor does beside a container. It is the
/// parent of QEMU, keeps the log of the console, and passes connections on to console and agent.
/// SIGPWR has it press the power button.
namespace muster::instances::machines {

constexpr const char* monitor_word = "machine-monitor";
/// One that has not taken over ends when nobody has touched its directory for so long.
constexpr int incoming_left_after_s = 600;

/// Starts both; the machine waits. Gives QEMU's process. For the helper.
/// @param folder of the run. @param tree where its files lie
result<pid_t> launch(const container& c, const board& of, const std::string& folder,
                     const std::string& tree, bool is_incoming);
/// @param words the instance's directory, QEMU's process, and whether it is incoming
int be_monitor(const std::vector<std::string>& words);

}  // namespace muster::instances::machines
