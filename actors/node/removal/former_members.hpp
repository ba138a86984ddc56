#pragma once
#include "schemas/state_view.hpp"

#include <set>
#include <stop_token>

/// A former member is a server that was removed by force, replaced, or left out of a recovery, and
/// may still run instances. The cluster reports its contact as a problem, and the server asks the
/// cluster which of its instances to stop.
namespace muster::node {

class node;

/// The header with which a former member asks for `instances_elsewhere`, and the answer's header.
constexpr const char* elsewhere_header = "x-muster-elsewhere";
/// The value of `elsewhere_header` in the request of an excluded server.
constexpr const char* excluded_asker = "excluded";

// --- the cluster's side

/// Raises the warning about a server that was removed by force or declared dead. Does not block.
void note_former_contact(node& server, member_id id);
/// On the leader: resolves the warnings about servers that have made no contact for a while.
void resolve_former_contacts(node& server);
/// Returns the UUIDs of the instances that other members than `former` run, separated by spaces.
std::string instances_elsewhere(const state_view& s, member_id former);

// --- the former member's side

/// Asks the cluster, and kills the local instances that run elsewhere now. Blocks. Returns whether
/// any instance still runs here.
bool stop_instances_running_elsewhere(node& server, const std::stop_token& stop);
/// Records that the cluster was recovered without this member, which is in `own_epoch`.
status store_superseded(const std::string& data_dir, std::uint64_t own_epoch);
bool is_stored_as_superseded(const std::string& data_dir, std::uint64_t own_epoch);

}  // namespace muster::node
