#pragma once
#include "schemas/state_view.hpp"

/// Applications: profiles with `application.replicas`, their revisions and their replicas.
namespace muster {

inline constexpr const char* replica_count_key = "application.replicas";
inline constexpr const char* application_image_key = "application.image";
/// Profile key whose change replaces all replicas.
inline constexpr const char* restarted_key = "application.restarted";

// The configuration keys that the server sets on the instances (replicas) of an application.
inline constexpr const char* replica_of_key = "volatile.application.profile";  ///< the profile's id
inline constexpr const char* replica_version_key = "volatile.application.version";
/// Instance key that holds the number of the replica's revision. If it is set, the replica has the
/// revision's settings in its own configuration, so that changes of profiles do not affect it.
inline constexpr const char* replica_revision_key = "volatile.application.revision";
inline constexpr const char* replica_leaves_key = "volatile.application.leaves";
/// Instance key of a replica that leaves: the number of the revision with which the same instance
/// record continues. Without this key, the replica is deleted.
inline constexpr const char* replica_successor_key = "volatile.application.successor";
/// Instance key that says why the replica gets no requests from load balancers.
inline constexpr const char* unready_key = "volatile.application.unready";
/// Instance key that lists the load balancer ports on which the replica does not answer, although
/// it answers on other ports.
inline constexpr const char* closed_ports_key = "volatile.application.closed_ports";

/// Returns whether a change of this profile key applies to running replicas at once, instead of
/// creating a new revision. Such keys concern the administration of an instance, not its program.
bool is_outside_revision(std::string_view key);
/// Removes the application's keys from a replica's configuration, which turns the replica into an
/// ordinary instance.
void release_replica(string_map& config);

/// The number of revisions that are stored, apart from older ones that are still needed.
inline constexpr std::size_t revisions_kept = 10;
/// Returns the stored revisions, the oldest first.
std::vector<application_revision> revisions_of(const state_view& s, const profile& application);
/// Returns the newest revision that has served successfully and whose version differs from
/// `other_than`, or null.
const application_revision* last_good_revision(const std::vector<application_revision>& all,
                                               const std::string& other_than);
/// Returns the latest revision, and the revision that an undo would return to.
std::vector<const application_revision*> needed_revisions(
    const std::vector<application_revision>& all);
/// Returns whether an application runs the image, or needs the image for an undo.
/// @param replicas_min applications that are configured with fewer replicas than this are ignored
bool is_needed_by_application(const state_view& s, const image& i, std::uint64_t replicas_min = 0);

/// Returns the instances that were created for the application.
std::vector<instance> replicas_of(const state_view& s, const profile& application);
/// Returns whether a replica is running, healthy and ready. Rollouts, load balancers and DNS all
/// use this definition.
bool is_serving(const state_view& s, const instance& i);

inline bool names_application(const balancer_backend& b) {
  return b.target_address.starts_with('@');
}
/// Returns the profile that a backend names as @PROFILE or @PROJECT/PROFILE.
std::optional<profile> application_of(const state_view& s, const load_balancer& balancer,
                                      const balancer_backend& backend);
/// Returns the load balancer with each backend that names an application replaced by the
/// application's replicas that are serving on the load balancer's network.
load_balancer with_replicas(const state_view& s, load_balancer b);
/// Returns the load balancer with `replica` as its only instance, whether or not the replica is
/// serving. The replica takes the place of each backend that names its application, and all other
/// backends are removed.
load_balancer with_only(const state_view& s, load_balancer b, const instance& replica);

}  // namespace muster
