#pragma once
#include "actors/problems/survey.hpp"

/// The list of a cluster's problems. Does no I/O.
namespace muster::problems {

/// Returns the problems that the records show, which are the same on every member.
std::vector<problem> stored_problems(const state_view& s);
/// Returns the stored problems as a survey corrects and completes them, the most urgent first.
std::vector<problem> current_problems(const state_view& s, const seen_cluster& seen);
/// Returns the problem of a member that the records show as down.
problem stored_outage(const state_view& s, const member& down);
/// Returns the repairs that muster has made since the given time.
std::vector<problem> repairs_since(const state_view& s, std::uint64_t since_ms);

}  // namespace muster::problems
