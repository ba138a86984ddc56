#pragma once
#include "schemas/tables.hpp"

#include <vector>

namespace muster {

/// One version of an application: its image and all settings of its replicas. head.project is the
/// id of the application's profile, and head.id the revision's number, which counts from 1.
struct application_revision {
  static constexpr table where = table::application_revision;
  record_head head;
  project_id home;  ///< the project of the application's profile
  /// Digest of the image and the settings; each replica stores it in its configuration.
  std::string version;
  std::string image;  ///< fingerprint of the image
  /// The replicas' configuration: the default profile's keys, overridden by the application's keys.
  string_map config;
  device_map devices;
  /// The configuration of the application's profile alone, which an undo restores.
  string_map profile_config;
  device_map profile_devices;

  // Only the following fields change after the revision was stored.
  /// Whether all replicas have been serving with this revision at some time.
  bool has_served = false;
  std::string failure;  ///< why the rollout of this revision failed; empty if it did not
  /// Where the application's data is: the ids of the volumes that replicas have written to, and (in
  /// `data_members`) the members whose host directories they have written to. The most recent
  /// entries come last. A replacement replica is placed where that data is.
  std::vector<std::uint64_t> data_volumes;
  std::vector<member_id> data_members;
  /// The `volume_origin` of each of `data_volumes`, by id. Other clusters use the same ids.
  string_map data_origins{};

  [[nodiscard]] std::uint64_t number() const { return head.id.value; }
  bool operator==(const application_revision&) const = default;
};
#define FIELDS_application_revision(F)                                                         \
  F(home, Home), F(version, Version), F(image, Image), F(config, Config), F(devices, Devices), \
      F(profile_config, ProfileConfig), F(profile_devices, ProfileDevices),                    \
      F(has_served, HasServed), F(failure, Failure), F(data_volumes, DataVolumes),             \
      F(data_members, DataMembers), F(data_origins, DataOrigins, seventh, 1)

}  // namespace muster
