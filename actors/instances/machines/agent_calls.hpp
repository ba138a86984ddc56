#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/machines/agent/messages.hpp"

/// What the server asks of a machine's agent. A guest may answer anything, or nothing.
namespace muster::instances::machines {

/// A connection on which that is wanted. @errors errc::unavailable: no agent runs
result<int> call_agent(const container& c, said what, std::string_view content = {});
/// Checks that the agent answers. @errors errc::unavailable: no agent runs; errc::timed_out
status check_agent(const container& c, int within_s = 20);
/// Its answer, if that comes in time; empty if not.
std::string ask_agent(const container& c, said what, int within_s);
/// Freezes the guest's file systems until the descriptor is closed, for 30 s at most.
/// @errors errc::unavailable: no agent runs; errc::timed_out
result<int> freeze_guest(const container& c);
/// Checks that the agent has not ended the freeze. @errors errc::timed_out
status check_still_frozen(int line);

/// For helpers, with the client at 0, 1 and 2. Both give the exit code.
int run_in_machine(const helper_wish& w);
int be_machine_console(const helper_wish& w);

}  // namespace muster::instances::machines
