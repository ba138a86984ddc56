#pragma once
#include "actors/networks/other_firewalls.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/basic/result.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace muster::networks {

/// What the server itself has to let pass for networks that are the same on all members: tunnels to
/// members and nobody else, and the way out. For one thread.
class host_doors {
public:
  /// Cheap if all is as it was. @param doors rules that lead connections from outside on
  status open(const std::string& data_dir, const acting_member& me, const std::string& doors);
  /// Whether this server, in whatever run, has opened anything.
  static bool is_open(const std::string& data_dir);
  /// There is no such network any more: takes back what was opened, also by an earlier run.
  void close(const std::string& data_dir);

private:
  std::string loaded_;                                 ///< rules of our own
  std::chrono::steady_clock::time_point looked_at_{};  ///< whether they are there
  std::optional<other_firewalls> others_;
};

}  // namespace muster::networks
