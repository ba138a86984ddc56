#pragma once
#include "schemas/records.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

/// The difference between wanted and real instances of one member. Pure.
namespace muster::instances {

/// What the driver has found on this member.
struct found {
  std::string cluster;   ///< of its identity; empty: an older version has made it
  std::string instance;  ///< uuid; empty as well then
  std::uint64_t generation = 0;
  bool is_running = false;
  bool is_frozen = false;
  int init = 0;                   ///< process that it runs as; another after a restart from inside
  bool has_remains = false;       ///< it has ended, and nobody has tidied up behind it
  bool has_failed_again = false;  ///< it was restarting itself, and could not
};

enum class step : unsigned char {
  create,          ///< finish a creation that was cut short
  start,           ///< wanted and not running
  stop,            ///< running and not wanted
  freeze,          ///< wanted frozen, is running
  limit,           ///< its limits may be others than when they were last looked at
  tidy,            ///< it has ended: mounts and cgroups go
  abandon,         ///< stop it here: another member owns it, or a newer generation does
  leave,           ///< another member has gone on with its files: they go to the trash
  remove,          ///< no record for a minute: stop it; its files go to the trash
  report_running,  ///< tell the cluster what is seen
  report_frozen,
  report_stopped,
  report_ended,  ///< it ended by itself: it is not wanted any more either
};

struct task {
  step what;
  object_id id;
  bool operator==(const task&) const = default;
};

/// What this process remembers of one instance. Only what has been seen running can have ended.
struct memory {
  bool was_running = false;         ///< seen since the last order
  unsigned failures = 0;            ///< orders of the actor's own that failed, one after the other
  std::uint64_t not_before_ms = 0;  ///< the next one
  std::uint64_t absent_since_ms = 0;   ///< its record is missing; 0: it is there
  log_index limited;                   ///< it has the limits and devices that it was to have then
  int init = 0;                        ///< and ran as this process
  std::uint64_t failing_since_ms = 0;  ///< the first of `failures`; 0: none
  std::vector<std::uint64_t> restarts_ms{};  ///< it had ended by itself: see `may_restart`
  std::uint64_t rests_until_ms = 0;          ///< an application container: see `note_pause`
  std::uint64_t pause_ms = 0;                ///< that is due at its next end
};

struct situation {
  member_id self;
  std::string cluster;                     ///< uuid
  std::uint64_t now_ms = 0;                ///< of a clock that only goes forward, never 0
  std::map<object_id, instance> rows;      ///< own instances, and those whose containers are here
  std::map<object_id, found> seen;         ///< containers on this member
  std::map<object_id, log_index> changed;  ///< own ones: when they or their profiles last were
  std::set<object_id> held_back;           ///< after the server has come up: others start first
  std::set<object_id> made_anew;           ///< elsewhere: nobody wants the files that are left here
  std::set<object_id> busy;                ///< work on them is under way
  std::map<object_id, memory> known;
};

/// What to do next; nothing for instances that are busy, nor for containers of another cluster.
std::vector<task> plan(const situation& now);
/// Adds what this look shows, before it is planned; forgets who is neither wanted nor there.
void remember(std::map<object_id, memory>& known, const situation& now);
/// Whether one that is to go on when it ends by itself is started once more, which it notes. Not if
/// that has helped too often within a minute.
bool may_restart(memory& known, std::uint64_t now_ms);
/// An application container has ended, and is to be started again: at once, then after pauses that
/// grow to a minute. One that has run for a minute begins anew. Gives the pause.
std::uint64_t note_pause(memory& known, std::uint64_t now_ms);
/// Whether it has run for so long since its last pause.
bool is_steady(const memory& known, std::uint64_t now_ms);
/// When an order of the actor's own that has failed is due again.
std::uint64_t wait_after_ms(unsigned failures);

}  // namespace muster::instances
