#pragma once
#include "actors/state/transaction.hpp"

/// Manages each project's share of the event history, once the cluster's format level is at least
/// `levels::sixth`. Half of cluster.events_kept is divided equally among the projects. When an
/// event becomes too old for the history that all projects have in common, it is still kept
/// ("reserved") for as long as its project stays within its share. Events that belong to no project
/// count for the default project.
namespace muster::state {

/// Counts a new event against the share that the event names, or else that of its project.
void charge_event(transaction& tx, event& e);
/// Removes the events with numbers in [from, to) from the history that all projects have in common.
/// Each event is either dropped, or kept as a reserved event within its project's share of the
/// history. Also drops reserved events that have expired or exceed their project's share.
void retire_events(transaction& tx, std::uint64_t from, std::uint64_t to);
/// Drops the share of a deleted project with its reserved events.
void erase_event_share(transaction& tx, project_id of);

/// Returns whether `retire_events` would drop a reserved event.
bool has_surplus_events(const state_view& s, std::uint64_t now_ms);
/// Returns the share that events with this project name count against.
project_id event_share_of(const state_view& s, const std::string& project_name);
/// Returns up to `most` of the project's reserved events (those kept beyond the common history),
/// oldest first, whose numbers are above `after`.
std::vector<event> reserved_events(const state_view& s, project_id of, std::uint64_t after,
                                   std::size_t most);
/// Returns the number of the oldest kept event, reserved or not.
std::uint64_t oldest_event(const state_view& s);

}  // namespace muster::state
