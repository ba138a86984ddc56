#pragma once
#include "actors/workflows/revisions/exclusive_resources.hpp"

/// Tracks where an application's data is stored, and on which members a new replica can therefore
/// run. Does no I/O.
namespace muster::workflows {

/// Removes the volumes and members that no longer exist from the revision's list of where the
/// application's data is. As long as a lost location stays in that list, no replica is started on
/// older or empty data.
void forget_lost_data(const state_view& s, application_revision& revision);
/// Copies the list of where the application's data is from the revision `before` to the new
/// revision `next`. If `next` restarts the application or changes its disks, locations that no
/// longer exist are dropped, which accepts the loss of their data.
void inherit_data(const state_view& s, const application_revision& before,
                  application_revision& next);
/// Updates the revision's lists of the volumes and members that hold the application's data. Those
/// that the replicas currently write to move to the end of the lists, which marks them as the most
/// recent.
void record_data_locations(const state_view& s, const profile& application,
                           const std::vector<instance>& replicas, application_revision& latest);
/// Describes a former replica that runs, or starts at boot, on the data of a current replica.
/// Returns an empty text if there is none.
std::string second_writer(const state_view& s, const profile& application,
                          const application_revision& latest,
                          const std::vector<instance>& replicas);
/// Returns the members on which the new replica `next` must not run, given the replicas `others`.
/// @errors errc::unavailable: no member is left, the data is lost, or another instance writes to
/// the data
result<std::vector<member_id>> unsuitable_members(const state_view& s, const profile& application,
                                                  const application_revision& latest,
                                                  const std::vector<instance>& others,
                                                  const instance& next);

}  // namespace muster::workflows
