#pragma once
#include "actors/workflows/applications/revisions.hpp"
#include "actors/workflows/applications/rollout_core.hpp"

#include <set>

/// What two replicas of an application cannot use at the same time. Pure.
namespace muster::workflows {

/// Returns "POOL/VOLUME" or "/PATH" for a writable disk, and an empty text for any other device.
std::string written_source(const string_map& device);

/// The first four fields name a device or key, and are empty if there is no such resource.
struct exclusive_resources {
  std::string volume;     ///< a writable storage volume: one replica on each member that has it
  std::string directory;  ///< a writable path of the host: one replica on each member
  std::string port;       ///< a port or interface of the host: one replica on each member
  std::string address;    ///< a fixed address: one replica in the cluster
  std::set<std::string> sources;  ///< of all those volumes and paths: see `written_source`

  [[nodiscard]] bool holds_data() const { return !volume.empty() || !directory.empty(); }
  [[nodiscard]] bool has_any() const { return holds_data() || !address.empty(); }
  /// Describes the first resource, or returns an empty text.
  [[nodiscard]] std::string text() const;
};
/// Disks are not exclusive if the strategy is start-first, or if the profile "default" gives them
/// to all instances.
exclusive_resources exclusive_resources_of(const state_view& s, const profile& application,
                                           const instance& replica);
/// Returns the parts of the policy that follow from the settings and the resources.
rollout_policy policy_for(const application_settings& settings, const exclusive_resources& uses);

}  // namespace muster::workflows
