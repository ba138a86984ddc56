#pragma once
#include "actors/workflows/revisions/revisions.hpp"
#include "actors/workflows/revisions/rollout_core.hpp"

#include <set>

/// Finds the resources that two replicas of an application cannot use at the same time. Does no
/// I/O.
namespace muster::workflows {

/// Returns "POOL/VOLUME" or "/PATH" for a writable disk, and an empty text for any other device.
std::string written_source(const string_map& device);

/// The resources that a replica cannot share. The fields `volume`, `directory`, `port` and
/// `address` each name the device or key that uses such a resource, and are empty if there is none.
struct exclusive_resources {
  /// A writable storage volume. Each member that has the volume can run at most one replica.
  std::string volume;
  std::string directory;  ///< a writable host path; each member can run at most one replica
  std::string port;       ///< a host port or interface; each member can run at most one replica
  std::string address;    ///< a fixed address; the cluster can run at most one replica
  /// All exclusive volumes and paths, as `written_source` returns them.
  std::set<std::string> sources;
  std::string hardware;  ///< a device with which a VM takes hardware from the host

  [[nodiscard]] bool holds_data() const { return !volume.empty() || !directory.empty(); }
  [[nodiscard]] bool has_any() const { return holds_data() || !address.empty(); }
  /// Describes the first exclusive resource for a message; empty if there is none.
  [[nodiscard]] std::string text() const;
};
/// Returns the resources that the replica cannot share with another replica. Disks are not
/// exclusive if the strategy is start-first, or if the profile "default" gives them to all
/// instances.
exclusive_resources exclusive_resources_of(const state_view& s, const profile& application,
                                           const instance& replica);
/// Returns a rollout policy with the fields that follow from the application's settings and
/// exclusive resources.
rollout_policy policy_for(const application_settings& settings, const exclusive_resources& uses);

/// Returns whether the instance is a replica whose volumes hold its application's data.
bool holds_application_data(const state_view& s, const instance& i);

}  // namespace muster::workflows
