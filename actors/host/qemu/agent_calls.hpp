#pragma once
#include "actors/host/qemu/agent_messages.hpp"
#include "schemas/box/container.hpp"

/// Sends requests from the server to a VM's agent. The guest is not trusted: it may answer
/// anything, or not at all.
namespace muster::instances::vms {

/// Connects to the agent, sends a request and returns the socket.
/// @errors errc::unavailable: no agent runs
result<int> call_agent(const container& c, message_type what, std::string_view content = {});
/// Checks that the agent answers.
/// @errors errc::unavailable: no agent runs; errc::timed_out
status check_agent(const container& c, int within_s = 20);
/// Sends a request to the agent and returns the answer, or an empty string after the timeout.
std::string query_agent(const container& c, message_type what, int within_s);
/// Freezes the guest's file systems until the returned descriptor is closed, for 30 s at most.
/// @errors errc::unavailable: no agent runs; errc::timed_out
result<int> freeze_guest(const container& c);
/// Checks that the agent has not ended the freeze.
/// @errors errc::timed_out
status check_still_frozen(int line);

/// Opens a TCP connection from inside the guest, and returns a socket with its data.
result<int> connect_in_guest(const container& c, const std::string& address, std::uint16_t port);

}  // namespace muster::instances::vms
