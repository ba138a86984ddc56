#pragma once
#include "actors/host/net/daemon_program.hpp"
#include "actors/networks/bgp/bird_config.hpp"

namespace muster::networks {

/// This member's own BIRD. It outlives musterd, so the announced routes survive a restart.
class bird_process {
public:
  explicit bird_process(const std::string& data_dir);

  [[nodiscard]] bool is_running() const { return program_.pid() != 0; }

  /// Starts BIRD with the configuration, or makes it load the configuration.
  [[nodiscard]] status load(const std::string& config) const;

  /// Stops BIRD, which withdraws all routes, and deletes its files.
  [[nodiscard]] status remove() const;

  /// Asks BIRD for the state of the sessions. Blocks for less than a second.
  [[nodiscard]] std::vector<bgp_session> sessions(const bgp_speaker& speaker) const;

private:
  std::string directory_;
  std::string socket_;
  std::string pid_file_;
  host_net::daemon_program program_;
};

}  // namespace muster::networks
