#pragma once
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"

/// Facts about disk devices that the API, the reconciler and muster-box share.
namespace muster {

/// Returns whether the source names an RBD image or a CephFS directory outside the storage pools.
inline bool is_ceph_source(std::string_view source) {
  return source.starts_with("ceph:") || source.starts_with("cephfs:");
}

inline bool is_ceph_disk(const string_map& device) {
  return value_in(device, "type") == "disk" && value_in(device, "pool").empty() &&
         is_ceph_source(value_in(device, "source"));
}

/// The volume key that records that `initial.copy` has been applied.
inline constexpr const char* initial_copied_key = "volatile.initial.copied";
/// The volume key that holds the `initial_copy_source` of the container at that time.
inline constexpr const char* initial_source_key = "volatile.initial.source";

inline std::string initial_copy_source(const auto& of) {
  return of.uuid + "/" + std::to_string(of.generation) + "/" + of.tree;
}

/// Returns the key that tells muster-box whether a device's `initial.copy` is "due" or "done".
inline std::string initial_copy_key(const std::string& device) {
  return "volatile." + device + ".initial_copy";
}

/// The volume key that lists the ID maps that own the files despite `security.unmapped`.
inline constexpr const char* kept_maps_key = "volatile.idmap.kept";

/// Returns the name of a container's ID map in `kept_maps_key`.
inline std::string id_map_name(const state_view& s, const instance& i) {
  const auto config = expand(s, i).config;
  if (units::is_true(value_in(config, "security.privileged"))) return "none";
  const auto limits = s.row<project>({}, {i.head.project.value}).value_or(project{}).config;
  const bool is_isolated = units::is_true(value_in(config, "security.idmap.isolated")) ||
                           (units::is_true(value_in(limits, "restricted")) &&
                            value_in(limits, "restricted.containers.privilege") == "isolated");
  const auto base = value_in(config, "security.idmap.base");
  if (is_isolated) return i.uuid;
  return base.empty() ? "shared" : "from-" + base;
}

/// Gives the copy of a volume to the ID map of the instance that was copied with it.
inline void replace_kept_map(string_map& volume_config, const std::string& old_uuid,
                             const std::string& new_uuid) {
  const auto at = value_in(volume_config, kept_maps_key).find(old_uuid);
  if (!old_uuid.empty() && at != std::string::npos)
    volume_config[kept_maps_key].replace(at, old_uuid.size(), new_uuid);
}

/// The source of the disk that holds a container's systemd credentials. Users cannot name it.
inline constexpr const char* credentials_source = "credentials:";

}  // namespace muster
