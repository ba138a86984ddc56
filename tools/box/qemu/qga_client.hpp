#pragma once
#include "actors/host/qemu/qmp.hpp"

namespace muster::instances::vms {

/// A connection to qemu-guest-agent. QEMU serves one connection at a time, and others wait. The
/// guest is not trusted.
class qga_client {
public:
  /// @param run the VM's run directory
  explicit qga_client(const std::string& run);
  /// Runs a command and returns the whole reply.
  /// @errors errc::refused with the agent's message; errc::timed_out; errc::unavailable: QEMU has
  /// exited
  result<json_object> query(const char* command, const arguments& with = {},
                            std::chrono::seconds timeout = std::chrono::seconds(60));

private:
  using deadline = std::chrono::steady_clock::time_point;
  result<std::string> read_until(char delimiter, deadline end);
  status send(const std::string& prefix, const char* command, const arguments& with) const;
  status synchronize(deadline end);

  storage::descriptor socket_{-1};
  std::string received_;
  bool is_synchronized_ = false;
};

}  // namespace muster::instances::vms
