#pragma once
#include "actors/state/transaction.hpp"

/// Manages each project's share of the event history, from levels::sixth on. Half of
/// cluster.events_kept is divided equally among the projects. An event that leaves the common
/// history is kept ("reserved") for as long as its project stays within its share. Events of the
/// server count for the default project.
namespace muster::state {

/// Counts a new event against the share of its project.
void charge_event(transaction& tx, event& e);
/// Removes the events with numbers in [from, to) from the common history: each is reserved in its
/// project's share or dropped. Also drops reserved events that have expired or exceed their share.
void retire_events(transaction& tx, std::uint64_t from, std::uint64_t to);
/// Drops the share of a deleted project with its reserved events.
void erase_event_share(transaction& tx, project_id of);

/// Returns whether `retire_events` would drop a reserved event.
bool has_surplus_events(const state_view& s, std::uint64_t now_ms);
/// Returns the share that events with this project name count against.
project_id event_share_of(const state_view& s, const std::string& project_name);
/// Returns the first `most` reserved events of a share whose numbers are above `after`.
std::vector<event> reserved_events(const state_view& s, project_id of, std::uint64_t after,
                                   std::size_t most);
/// Returns the number of the oldest kept event, reserved or not.
std::uint64_t oldest_event(const state_view& s);

}  // namespace muster::state
