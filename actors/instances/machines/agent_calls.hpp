#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/machines/agent/messages.hpp"

/// What the server asks of a machine's agent. A guest may answer anything, or nothing.
namespace muster::instances::machines {

/// A connection on which that is wanted. @errors errc::unavailable: no agent runs
result<int> call_agent(const container& c, said what, std::string_view content = {});
status check_agent(const container& c);
/// Its answer, if that comes in time; empty if not.
std::string ask_agent(const container& c, said what, int within_s);
/// File systems of the guest are frozen until the descriptor is closed; -1: nobody has done so.
int freeze_guest(const container& c);

/// For helpers, with the client at 0, 1 and 2. Both give the exit code.
int run_in_machine(const helper_wish& w);
int be_machine_console(const helper_wish& w);

}  // namespace muster::instances::machines
