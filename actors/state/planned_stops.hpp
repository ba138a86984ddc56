#pragma once
#include "schemas/state_view.hpp"

#include <optional>
#include <set>

/// Reads and writes the records of planned stops and of extended leases. Members store these
/// records as hidden keys of their own configuration, from format level 12. Does no I/O.
namespace muster::fence {

constexpr const char* grace_key = "cluster.healing_grace";
/// The end of a suspension that `muster failover suspend` has begun, in seconds since the epoch.
constexpr const char* suspended_until_key = "cluster.healing_suspended_until";
constexpr const char* stop_key = "volatile.healing.stop";
constexpr const char* unsynced_key = "volatile.healing.unsynced";
constexpr const char* extension_key = "volatile.healing.extension";

enum class stop_kind : unsigned char {
  daemon,  ///< the protected instances keep running until the extended lease ends
  /// As `daemon`, but the guard leaves the instances with `cluster.healing=recreate` running.
  daemon_without_recreation,
  instances,  ///< no instance runs, and none starts before the member has erased the record
};

struct planned_stop {
  stop_kind kind = stop_kind::daemon;
  std::uint64_t at_ms = 0;  ///< by the member's wall clock
  /// The instances whose last sync has failed. Absent if the record does not list them.
  std::optional<std::set<object_id>> unsynced{};

  /// Returns whether the instance was synced to all its replica members after it had stopped.
  [[nodiscard]] bool has_last_sync(object_id of) const {
    return unsynced && !unsynced->contains(of);
  }
};
std::optional<planned_stop> planned_stop_of(const member& m);
/// Returns the changes to a member's own configuration that store the record.
string_map keys_of(const planned_stop& stop);

/// A lease that its member takes once, and does not renew. The lease has begun before its record
/// was committed, so every member may count from the moment at which it first sees the record.
struct lease_extension {
  std::uint64_t length_ms = 0;
  std::uint64_t at_ms = 0;  ///< by the member's wall clock; distinguishes two extensions
};
std::optional<lease_extension> extension_of(const member& m);
string_map keys_of(const lease_extension& extension);
/// Returns how long after the present state the member may still run its protected instances
/// without a quorum, including an extension, in ms; 0 if it holds no lease.
std::uint64_t longest_run_ms(const member& m);

/// Returns `cluster.healing_threshold` in seconds; 0 if failover is off.
std::uint64_t threshold_s(const state_view& s);
/// Returns how long a member may stay away after a planned stop, in seconds; nothing for "never".
std::optional<std::uint64_t> grace_s(const state_view& s);
/// Returns whether the operator has agreed, by setting the grace time, that an instance with
/// `cluster.healing=recreate` gives up files which are probably intact.
bool may_recreate_without_loss_of_member(const state_view& s);
/// Returns the end of the current suspension in ms since the epoch; nothing if failover is not
/// suspended, or if the suspension has no end.
std::optional<std::uint64_t> suspension_end_ms(const state_view& s);
/// Returns a time in ms since the epoch as text for messages, such as "2027-01-08 12:00:00 UTC".
std::string utc_time_text(std::uint64_t ms);

}  // namespace muster::fence
