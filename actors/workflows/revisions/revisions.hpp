#pragma once
#include "schemas/application_replicas.hpp"

#include <chrono>

/// Derives revisions from a profile, and replicas and profiles from a revision. Does no I/O.
namespace muster::workflows {

enum class rollout_strategy : unsigned char { automatic, start_first, stop_first };

/// The `application.*` keys of a profile.
struct application_settings {
  std::size_t replicas = 0;
  rollout_strategy strategy = rollout_strategy::automatic;
  bool is_paused = false;
  bool rolls_back = true;
  std::chrono::seconds drain{2};
  std::chrono::seconds timeout{120};
  std::optional<std::chrono::seconds> min_healthy{};
};
/// Parses the `application.*` keys of a profile. Returns nothing if the profile is not an
/// application.
std::optional<application_settings> settings_of(const profile& p);
/// Returns the application that manages this instance as a replica, or nothing.
std::optional<profile> application_managing(const state_view& s, const instance& i);

/// Returns the revision that the profile's current settings describe. The revision has no number
/// yet.
/// @errors errc::not_found: `application.image` names no image
result<application_revision> described_revision(const state_view& s, const profile& p);
/// Returns whether the replica was created from a revision with the same version hash as
/// `revision`.
bool has_version(const instance& replica, const application_revision& revision);
/// Copies a revision's settings into the instance's own configuration and devices, so that changes
/// of profiles no longer affect those settings.
void pin_to(instance& replica, const application_revision& revision);
/// Returns the record of a new replica of the revision, without a name.
/// @errors errc::not_found: the revision's image was deleted
result<instance> replica_from(const state_view& s, const profile& p,
                              const application_revision& revision);

/// Returns the profile with the image and the settings of an earlier revision.
/// @param number the revision's number; 0 selects the latest revision that differs from the profile
/// and whose replicas have served requests
/// @errors errc::bad_request, errc::not_found
result<profile> rolled_back_profile(const state_view& s, const profile& p, std::uint64_t number);

}  // namespace muster::workflows
