#pragma once
#include "actors/workflows/applications/renewal_core.hpp"
#include "actors/workflows/applications/revisions.hpp"

/// What two replicas of an application cannot use at the same time, and where replicas can
/// therefore run. Pure.
namespace muster::workflows {

/// Each field names a device or key, and is empty if there is no such resource.
struct exclusive_resources {
  std::string volume;     ///< a writable storage volume: one replica on each member that has it
  std::string directory;  ///< a writable path of the host: one replica on each member
  std::string port;       ///< a port or interface of the host: one replica on each member
  std::string address;    ///< a fixed address: one replica in the cluster

  [[nodiscard]] bool holds_data() const { return !volume.empty() || !directory.empty(); }
  [[nodiscard]] bool is_tied() const { return holds_data() || !address.empty(); }
  /// Describes the first resource, or returns an empty text.
  [[nodiscard]] std::string text() const;
};
/// Disks are not exclusive if the strategy is start-first, or if the profile "default" gives them
/// to all instances.
exclusive_resources exclusive_resources_of(const state_view& s, const profile& application,
                                           const instance& replica);
/// Returns the parts of the policy that follow from the settings and the resources.
renewal_policy policy_for(const application_settings& settings, const exclusive_resources& uses);

/// Adds the volumes and members that hold the replicas' data to the revision.
void note_data_of(const state_view& s, const profile& application,
                  const std::vector<instance>& replicas, application_revision& latest);
/// Returns the members on which the new replica must not run beside the others.
/// @errors errc::unavailable: no member is left
result<std::vector<member_id>> unsuitable_members(const state_view& s, const profile& application,
                                                  const application_revision& latest,
                                                  const std::vector<instance>& others,
                                                  const instance& next);

}  // namespace muster::workflows
