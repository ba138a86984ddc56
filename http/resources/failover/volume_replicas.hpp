#pragma once
#include "http/resources/resources.hpp"
#include "schemas/json/json_writer.hpp"

/// The part of `muster replica` that concerns the replicas of custom volumes, which are named as
/// POOL/VOLUME.
namespace muster::http {

inline bool names_volume(std::string_view name) { return name.find('/') != name.npos; }

/// Writes the volumes whose replicas are not synced with an instance, as a JSON array.
/// @param name if not empty, writes the volume of this name in `project` instead
status write_volume_replicas(json_writer& w, const state_view& s, const std::string& project,
                             const std::string& name);

struct volume_replica_request {
  std::string action;  ///< "promote" or "drop"
  std::string project;
  std::string name;
  member_id on;  ///< if set, only the replica on this member is meant
};
response change_volume_replica(api& a, const request& r, const state_view& s,
                               const volume_replica_request& asked);

}  // namespace muster::http
