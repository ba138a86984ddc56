#pragma once
#include "http/listeners/addresses.hpp"
#include "schemas/stop_member.hpp"

#include <functional>
#include <memory>

namespace caf {
class actor_system;
}

namespace muster::http {

struct listeners_settings {
  std::string file;  ///< stores the addresses
  std::function<status(const std::string& address, bool only_metrics)> open;
  std::function<void(const std::string& address)> close;
  /// Called when the address changes that other members connect to.
  std::function<void(const std::string& address)> on_moved;
  raft::stop_member stop;
};

/// The client of the actor that opens and closes this server's TLS listeners. Addresses from the
/// command line are fixed; otherwise they follow the server's configuration. A change blocks, and
/// has no effect if it fails. Thread-safe.
class listeners {
public:
  listeners(caf::actor_system& system, listeners_settings with);

  /// @param given the address on the command line. If it is empty, the stored addresses are used,
  /// or else `recorded`, the address in the cluster state.
  status start(const std::string& given, const std::string& recorded);
  status set(const addresses& wanted);
  /// Reopens the listener at a host name that resolves to a new IP address.
  status reopen(const std::string& address);
  /// Applies core.metrics_address.
  status serve_metrics(const std::string& address);
  /// Applies cluster.transfer_address, unless another listener covers that address.
  status serve_transfers(const std::string& address);
  /// Does not block.
  [[nodiscard]] addresses now() const;
  [[nodiscard]] bool is_fixed() const { return is_fixed_; }

private:
  struct shared;
  const std::string file_;
  std::shared_ptr<shared> shared_;
  bool is_fixed_ = false;
};

}  // namespace muster::http
