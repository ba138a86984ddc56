#pragma once
#include "schemas/tables.hpp"

#include <vector>

namespace muster {

/// One version of an application: its image and all settings of its replicas. head.project is the
/// id of the application's profile, and head.id the revision's number, which counts from 1.
struct application_revision {
  static constexpr table where = table::application_revision;
  record_head head;
  project_id home;      ///< of the profile
  std::string version;  ///< digest of the image and the settings; replicas carry it
  std::string image;    ///< fingerprint
  string_map config;    ///< of the replicas: the default profile's, then the application's
  device_map devices;
  string_map profile_config;  ///< of the application's profile alone, for an undo
  device_map profile_devices;

  // Only the following fields change after the revision was stored.
  bool has_served = false;  ///< all replicas have served with it
  std::string failure;      ///< why its rollout has failed
  /// The volumes that replicas have written to, and the members whose directories they have written
  /// to, the most recent last. A successor goes where that data is.
  std::vector<std::uint64_t> data_volumes;
  std::vector<member_id> data_members;

  [[nodiscard]] std::uint64_t number() const { return head.id.value; }
  bool operator==(const application_revision&) const = default;
};
#define FIELDS_application_revision(F)                                                         \
  F(home, Home), F(version, Version), F(image, Image), F(config, Config), F(devices, Devices), \
      F(profile_config, ProfileConfig), F(profile_devices, ProfileDevices),                    \
      F(has_served, HasServed), F(failure, Failure), F(data_volumes, DataVolumes),             \
      F(data_members, DataMembers)

}  // namespace muster
