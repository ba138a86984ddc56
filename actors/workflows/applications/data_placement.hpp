#pragma once
#include "actors/workflows/applications/exclusive_resources.hpp"

/// Tracks where an application's data is stored, and on which members a new replica can therefore
/// run. Does no I/O.
namespace muster::workflows {

/// Removes the volumes and members that no longer exist from the revision's data locations. While a
/// lost location is listed, no replica starts on older or empty data instead.
void forget_lost_data(const state_view& s, application_revision& revision);
/// Copies the data locations to a new revision. If the revision is a restart or changes the disks,
/// lost locations are dropped, which accepts the loss of their data.
void inherit_data(const state_view& s, const application_revision& before,
                  application_revision& next);
/// Moves the volumes and members that the replicas write to to the end of the revision's data
/// locations, which marks them as the most recent.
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
