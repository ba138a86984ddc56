#include "storage/driver_volumes/volumes.hpp"

#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/write_error_watch.hpp"

#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <linux/btrfs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

namespace muster::storage {

namespace {

/// Passes the pages that were changed through memory mappings to the file system.
status flush_volume(const anchor& of) {
  return of.id.is_checkpoint ? ok() : write_error_watch(of.path).sync();
}

/// A btrfs copy has got a new UUID, after which the kernel suspends its quotas until a rescan.
status mount_copy(const anchor& copy) {
  if (auto mounted = copy.mount(); !mounted || block_file_system_of(copy.path) != "btrfs")
    return mounted;
  const descriptor root(::open(copy.path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  btrfs_ioctl_quota_rescan_args rescan{};
  // The other error numbers mean that a rescan is running, or that the volume has no quotas.
  if (::ioctl(root.fd, BTRFS_IOC_QUOTA_RESCAN, &rescan) == 0 || errno == EINPROGRESS ||
      errno == EINVAL || errno == ENOTCONN || errno == EBUSY)
    return ok();
  return fail(errc::refused,
              "Failed to rescan the quotas of " + copy.path + ": " + std::strerror(errno));
}

constexpr const char* inherited_attribute = "new-volumes";

/// Returns the keys that the driver has. The values are checked here because a backup can bring
/// any.
result<string_map> keys_of_driver(const volume_pool& pool, const string_map& config) {
  string_map own;
  for (const auto& [key, value] : config) {
    const auto* known = find_key(pool.driver->facts().volume_keys, key);
    if (!known || value.empty()) continue;
    if (!known->takes.is_valid(value))
      return fail(errc::bad_request, "Invalid value \"" + value + "\" for the volume key " + key);
    own[key] = value;
  }
  return own;
}

string_map inherited_keys(const volume_pool& pool, const std::filesystem::path& path) {
  std::error_code failed;
  for (auto at = std::filesystem::canonical(path.parent_path(), failed);
       at.string().size() > pool.directory.size(); at = at.parent_path())
    if (const auto text = anchor{pool, {}, at}.attribute(inherited_attribute); !text.empty())
      return keys_in_lines(text);
  return {};
}

/// Sets the property that new files of a volume inherit. The volume's outer directory gets
/// it last, and so records what was applied: without the key, a user's own setting stays.
status apply_btrfs_compression(const std::string& path, const string_map& config) {
  constexpr const char* key = "btrfs.compression";
  const auto wanted = value_in(config, key);
  char applied[16] = "";
  if (::lgetxattr(path.c_str(), key, applied, sizeof applied - 1) < 0) applied[0] = '\0';
  if (wanted == applied) return ok();
  std::vector directories{path + "/files"};
  // An overlay creates its copies of the image's directories in its work directory, if it has one.
  for (const char* work : {"/work", "/work/work"})
    if (::access((path + work).c_str(), F_OK) == 0) directories.push_back(path + work);
  directories.push_back(path);
  for (const auto& directory : directories)
    if (::lsetxattr(directory.c_str(), key, wanted.data(), wanted.size(), 0) != 0)
      return fail(errc::refused,
                  "Failed to set the compression of " + directory + ": " + std::strerror(errno));
  return ok();
}

}  // namespace

status create_volume(const std::string& path, const string_map& config,
                     const std::function<status(const anchor&)>& prepare) {
  return create_anchor(path, {}, [&](const anchor& made) -> status {
    const auto keys =
        keys_of_driver(made.pool, config.empty() ? inherited_keys(made.pool, path) : config);
    MUSTER_TRY(keys);
    MUSTER_TRY(made.pool.driver->create(made.pool, made.id, *keys));
    MUSTER_TRY(made.mount());
    if (::chmod(made.path.c_str(), S_IRWXU) != 0)
      return fail(errc::refused,
                  "Failed to set the mode of " + made.path + ": " + std::strerror(errno));
    MUSTER_TRY(prepare(made));
    MUSTER_TRY(configure_volume(made.path, *keys));
    return flush_volume(made);
  });
}

std::optional<anchor> clone_source(const std::string& from, const std::string& to) {
  const auto pool = pool_for_anchor(to);
  const auto source = pool ? find_anchor(from) : std::nullopt;
  return source && source->pool.directory == pool->directory ? source : std::nullopt;
}

status clone_volume(const anchor& from, const std::string& to,
                    const std::function<status(const std::string&)>& prepare) {
  return create_anchor(to, {from.id.family, {}}, [&](const anchor& made) -> status {
    MUSTER_TRY(flush_volume(from));
    MUSTER_TRY(made.pool.driver->clone(made.pool, from.id, made.id));
    MUSTER_TRY(mount_copy(made));
    return prepare ? prepare(made.path) : ok();
  });
}

status copy_volume(const anchor& from, const std::string& to,
                   const std::function<status(const std::string&)>& prepare) {
  if (!from.pool.driver->wants_full_copies(from.pool)) return clone_volume(from, to, prepare);
  return create_anchor(to, {}, [&](const anchor& made) -> status {
    MUSTER_TRY(flush_volume(from));
    MUSTER_TRY(made.pool.driver->copy(made.pool, from.id, made.id));
    MUSTER_TRY(mount_copy(made));
    return prepare ? prepare(made.path) : ok();
  });
}

status separate_from_origin(const std::string& path) {
  const auto clone = find_anchor(path);
  if (!clone || !clone->pool.driver->wants_full_copies(clone->pool)) return ok();
  return copy_volume(*clone, path, [&](const std::string&) -> status {
    std::error_code failed;
    remove_tree(path, failed);
    return failed ? fail(errc::refused, "Failed to remove " + path + ": " + failed.message())
                  : ok();
  });
}

status set_keys_for_new_volumes(const std::string& directory, const string_map& config) {
  const auto pool = volume_pool_at(directory);
  if (!pool) return ok();
  const auto keys = keys_of_driver(*pool, config);
  MUSTER_TRY(keys);
  const anchor parent{*pool, {}, directory + "/."};
  const auto text = keys_as_lines(*keys);
  return parent.attribute(inherited_attribute) == text
             ? ok()
             : parent.set_attribute(inherited_attribute, text);
}

status cancel_reservations_in_trash(const volume_pool& pool) {
  status last_error = ok();
  for (const auto& one : anchors_below(pool, pool.directory + "/trash"))
    if (auto config = one.with_config().config; config.erase("size") != 0)
      if (auto done = configure_volume(one.path, config); !done) last_error = done;
  return last_error;
}

status configure_volume(const std::string& path, const string_map& config) {
  constexpr const char* applied = "applied";
  const auto found = find_anchor(path);
  if (!found) return apply_btrfs_compression(path, config);
  auto keys = keys_of_driver(found->pool, config);
  MUSTER_TRY(keys);
  if (units::is_true(value_in(*keys, "zfs.reserve_space")) && config.contains("size"))
    (*keys)["size"] = config.at("size");
  const auto text = keys_as_lines(*keys);
  // Mount options are lost with the mount, so the current options are part of what is compared.
  const auto digest = [&] {
    return text.empty()
               ? ""
               : sha256_hex(text +
                            (keys->contains("block.mount_options") ? mount_options_of(path) : ""));
  };
  if (found->attribute(applied) == digest()) return ok();
  if (!outage_of(found->pool).empty() || !is_mounted_on(path))
    return fail(errc::unavailable, "Failed to configure " + path + ": its storage is unavailable");
  MUSTER_TRY(found->set_attribute(applied, "unknown"));
  MUSTER_TRY(found->set_attribute(config_attribute, text));
  // The keys decide how the driver enforces the limit, so the limit must be set again.
  if (!found->attribute(limit_attribute).empty())
    MUSTER_TRY(found->set_attribute(limit_attribute, "unknown"));
  MUSTER_TRY(found->pool.driver->configure({found->pool, found->id, path, *keys}));
  return found->set_attribute(applied, digest());
}

status capture_checkpoint(const anchor& of, const std::string& to) {
  MUSTER_TRY(flush_volume(of));
  return create_anchor(to, {of.id.family, {}, true}, [&](const anchor& made) {
    const auto state = made.pool.driver->capture(made.pool, of.id, made.id);
    const auto stored = state ? made.set_attribute(state_attribute, *state) : state.error();
    return stored ? made.set_attribute(source_attribute, "captured") : stored;
  });
}

status receive_checkpoint(const std::string& to, const std::string& family,
                          const checkpoint_stream& stream) {
  const auto name_state = [&](const anchor& made) {
    return made.set_attribute(state_attribute, stream.state);
  };
  if (stream.resume_token.empty()) MUSTER_TRY(create_anchor(to, {family, {}, true}, name_state));
  const auto target = find_anchor(to);
  if (!target || target->attribute(state_attribute) != stream.state)
    return fail(errc::changed,
                "the interrupted transfer of " + to + " was discarded in the meantime");
  const auto received = target->pool.driver->receive(target->pool, target->id, stream);
  return received ? target->set_attribute(source_attribute, "received") : received;
}

}  // namespace muster::storage
