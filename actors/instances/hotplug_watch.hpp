#pragma once
#include "schemas/acting_member.hpp"
#include "schemas/records.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <sys/types.h>
#include <vector>

namespace muster::instances {

/// Tracks hot-plugged host devices, such as a modem, and the instances that use them.
class hotplug_watch {
public:
  /// Returns this member's instances with a device that has appeared, disappeared or changed since
  /// the last call.
  std::set<object_id> poll_changes(const acting_member& me,
                                   const std::map<object_id, instance>& rows);

private:
  log_index read_at_;  ///< log index at which `users_` was built
  std::map<std::string, std::vector<object_id>> users_;
  std::map<std::string, std::optional<dev_t>> seen_;
  std::set<object_id> passthrough_users_;
  /// What decides which hardware those instances get: the kernel's device events, the device
  /// report, and the instances themselves, which compete.
  std::vector<std::uint64_t> hardware_version_;
};

}  // namespace muster::instances
