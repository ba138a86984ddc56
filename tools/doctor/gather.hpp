#pragma once
#include "storage/threads/tasks.hpp"
#include "tools/doctor/facts.hpp"

#include <chrono>

/// Observes the host and the cluster without changing either.
namespace muster::doctor {

/// Gathers the facts about the kernel, ids, cgroups, AppArmor, programs and the clock.
facts gather_host();
/// Inspects the file system at `pool.path`.
pool_facts inspect_pool(const pool_facts& pool);
/// Adds the facts about musterd, its pools, the ports and the other members.
/// @param address the address that musterd is meant to listen at, or empty
/// @param token a join token, or empty
/// @errors errc::bad_request if the token or the address is malformed
status gather_cluster(const std::string& data_dir, const std::string& address,
                      const std::string& token, facts& to);

/// Returns the result of `probe`, or `otherwise` after the deadline. The probe runs on a thread
/// that is abandoned at the deadline, because name lookups and system calls on a dead file system
/// cannot be interrupted. The probe must own all data that it uses.
template <class Value, class Probe>
Value with_deadline(std::chrono::seconds deadline, Probe probe, Value otherwise) {
  auto answer = storage::start_task("check of the host", std::move(probe));
  answer.detach();
  if (!answer.wait_for(deadline)) return otherwise;
  return answer.get();
}

}  // namespace muster::doctor
