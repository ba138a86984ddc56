#pragma once
#include "actors/workflows/applications/exclusive_resources.hpp"

/// Where an application's data is, and on which members a new replica can therefore run. Pure.
namespace muster::workflows {

/// Removes the volumes and members that no longer exist from the revision's lists. While they are
/// listed, no replica starts on older or empty data in their place.
void forget_lost_data(const state_view& s, application_revision& revision);
/// Copies the lists to a new revision. A restart, or a change of the disks, accepts a loss.
void inherit_data(const state_view& s, const application_revision& before,
                  application_revision& next);
/// Moves the volumes and members that the replicas write to to the end of the revision's lists.
void record_data_locations(const state_view& s, const profile& application,
                           const std::vector<instance>& replicas, application_revision& latest);
/// Describes a former replica that runs, or starts at boot, on the data of a current replica.
/// Returns an empty text if there is none.
std::string second_writer(const state_view& s, const profile& application,
                          const application_revision& latest,
                          const std::vector<instance>& replicas);
/// Returns the members on which the new replica must not run beside the others.
/// @errors errc::unavailable: no member is left, the data is lost, or another instance writes to it
result<std::vector<member_id>> unsuitable_members(const state_view& s, const profile& application,
                                                  const application_revision& latest,
                                                  const std::vector<instance>& others,
                                                  const instance& next);

}  // namespace muster::workflows
