#pragma once
#include "actors/problems/problem.hpp"

/// The advice about a member that depends on the member's actual state. Does no I/O.
namespace muster::problems {

/// Returns whether the cluster has recorded the member as offline, or has declared it lost.
bool is_recorded_down(const state_view& s, const member& m);
/// Returns whether a rolling maintenance has emptied the member, and may be rebooting it now.
bool is_expected_down(const state_view& s, const member& m);

/// Returns the problem of a member that does not answer.
/// @param explanation a problem that says why the member is down, if there is one
problem member_down_problem(const state_view& s, const member& down, const problem* explanation,
                            bool has_quorum);
/// Returns whether problems of this kind say why their member is down.
inline bool explains_outage(kind of) {
  return of == kind::member_left_out || of == kind::member_certificate_replaced;
}
/// Adds the steps about a member's problem that depend on the member's state and instances.
void add_member_steps(const state_view& s, problem& p);
/// Returns whether the instance's files are lost, and no replica waits for its promotion.
bool lacks_files(const instance& i);

/// Returns whether the protected instances of a member that is down have failed over, or will.
bool will_fail_over(const state_view& s, const member& down);

}  // namespace muster::problems
