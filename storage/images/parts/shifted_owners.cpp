#include "storage/images/parts/shifted_owners.hpp"

#include "storage/images/parts/backup_index.hpp"
#include "storage/images/parts/modest_yaml.hpp"

#include <archive.h>
#include <archive_entry.h>

#include <cstring>
#include <endian.h>
#include <linux/capability.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <map>

namespace muster::storage {

namespace {

/// Returns the field, or a null node if `map` lacks the field.
YAML::Node field_or_null(const YAML::Node& map, const std::string& name) {
  return map.IsMap() && map[name] ? map[name] : YAML::Node{};
}

/// Returns the record of the volume or snapshot whose files are in the directory `below`, such as
/// "backup/volume", "backup/volume-snapshots/NAME" or, for a dependent volume,
/// "backup/DEVICE/volume".
YAML::Node volume_record(const YAML::Node& config, const std::string& below) {
  const auto find_in = [&](const YAML::Node& of, const std::string& prefix) {
    if (below == prefix + "/volume") return field_or_null(of, "volume");
    for (const auto& one : field_or_null(of, "volume_snapshots")) {
      const auto name = field_or_null(one, "name").Scalar();
      if (below == prefix + "/volume-snapshots/" + name.substr(name.rfind('/') + 1))
        return YAML::Node(one);
    }
    return YAML::Node{};
  };
  const auto instance = field_or_null(config, config["instance"] ? "instance" : "container");
  for (const auto& device : field_or_null(instance, "devices"))
    for (const auto& of : field_or_null(config, "dependent_volumes"))
      if (field_or_null(field_or_null(of, "volume"), "name").Scalar() ==
          field_or_null(device.second, "source").Scalar())
        if (auto found = find_in(of, "backup/" + device.first.Scalar()); found.IsMap())
          return found;
  return find_in(config, "backup");
}

}  // namespace

result<shifted_owners> shifted_owners::of_volume(const std::string& backup,
                                                 const std::string& below) try {
  const auto index = read_backup_index(backup);
  MUSTER_TRY(index);
  const auto record = volume_record(field_or_null(YAML::Load(*index), "config"), below);
  const auto map = field_or_null(field_or_null(record, "config"), "volatile.idmap.last").Scalar();
  shifted_owners owners;
  for (const auto& one : load_modest_yaml(map.empty() ? "[]" : map))
    owners.ranges_.push_back({one["Isuid"].as<bool>(), one["Isgid"].as<bool>(),
                              one["Hostid"].as<std::uint32_t>(), one["Nsid"].as<std::uint32_t>(),
                              one["Maprange"].as<std::uint32_t>()});
  return owners;
} catch (const YAML::Exception& e) {
  return fail(errc::bad_request, "Failed to read volatile.idmap.last of " + below +
                                     " in the backup: " + yaml_fault(e) +
                                     ". Export the volume again");
}

std::int64_t shifted_owners::inside(std::int64_t id, bool is_uid) const {
  for (const auto& one : ranges_)
    if ((is_uid ? one.is_uid : one.is_gid) && id >= one.host && id < one.host + one.count)
      return id - one.host + one.inside;
  return id;
}

void shifted_owners::unshift_attribute(const std::string& name, std::string& value) const {
  const auto convert = [&](std::uint32_t id, bool is_uid) {
    return htole32(static_cast<std::uint32_t>(inside(le32toh(id), is_uid)));
  };
  if (vfs_ns_cap_data caps{}; name == "security.capability" && value.size() == sizeof caps) {
    std::memcpy(&caps, value.data(), sizeof caps);
    caps.rootid = convert(caps.rootid, true);
    std::memcpy(value.data(), &caps, sizeof caps);
  }
  if (!name.starts_with("system.posix_acl_")) return;
  posix_acl_xattr_entry one{};
  for (auto at = sizeof(posix_acl_xattr_header); at + sizeof one <= value.size();
       at += sizeof one) {
    std::memcpy(&one, value.data() + at, sizeof one);
    if (const auto tag = le16toh(one.e_tag); tag == ACL_USER || tag == ACL_GROUP)
      one.e_id = convert(one.e_id, tag == ACL_USER);
    std::memcpy(value.data() + at, &one, sizeof one);
  }
}

void shifted_owners::unshift(archive_entry* file) const {
  if (ranges_.empty()) return;
  archive_entry_set_uid(file, inside(archive_entry_uid(file), true));
  archive_entry_set_gid(file, inside(archive_entry_gid(file), false));
  std::map<std::string, std::string> attributes;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  archive_entry_xattr_reset(file);
  while (archive_entry_xattr_next(file, &name, &value, &size) == ARCHIVE_OK)
    attributes[name].assign(static_cast<const char*>(value), size);
  archive_entry_xattr_clear(file);
  for (auto& [key, bytes] : attributes) {
    unshift_attribute(key, bytes);
    archive_entry_xattr_add_entry(file, key.c_str(), bytes.data(), bytes.size());
  }
}

}  // namespace muster::storage
