#include "storage/driver_volumes/volumes.hpp"

#include "storage/write_error_watch.hpp"

#include <cstring>
#include <sys/stat.h>
#include <sys/xattr.h>

namespace muster::storage {

namespace {

/// Passes the pages that were changed through memory mappings to the file system.
status flush_volume(const anchor& of) {
  return of.id.is_checkpoint ? ok() : write_error_watch(of.path).sync();
}

/// Sets the property that new files of a custom volume inherit. The volume's outer directory gets
/// it last, and so records what was applied: without the key, a user's own setting stays.
status apply_btrfs_compression(const std::string& path, const string_map& config) {
  constexpr const char* key = "btrfs.compression";
  const auto wanted = value_in(config, key);
  char applied[16] = "";
  if (::lgetxattr(path.c_str(), key, applied, sizeof applied - 1) < 0) applied[0] = '\0';
  if (wanted == applied) return ok();
  for (const auto& directory : {path + "/files", path})
    if (::lsetxattr(directory.c_str(), key, wanted.data(), wanted.size(), 0) != 0)
      return fail(errc::refused,
                  "Failed to set the compression of " + directory + ": " + std::strerror(errno));
  return ok();
}

}  // namespace

status create_volume(const std::string& path, const std::function<status(const anchor&)>& prepare) {
  return create_anchor(path, {}, [&](const anchor& made) {
    auto done = made.pool.driver->create(made.pool, made.id);
    if (done) done = made.mount();
    if (done && ::chmod(made.path.c_str(), S_IRWXU) != 0)
      done = fail(errc::refused,
                  "Failed to set the mode of " + made.path + ": " + std::strerror(errno));
    if (done) done = prepare(made);
    return done ? flush_volume(made) : done;
  });
}

std::optional<anchor> clone_source(const std::string& from, const std::string& to) {
  const auto pool = pool_for_anchor(to);
  const auto source = pool ? find_anchor(from) : std::nullopt;
  return source && source->pool.directory == pool->directory ? source : std::nullopt;
}

status clone_volume(const anchor& from, const std::string& to,
                    const std::function<status(const std::string&)>& prepare) {
  return create_anchor(to, {from.id.family, {}}, [&](const anchor& made) {
    auto done = flush_volume(from);
    if (done) done = made.pool.driver->clone(made.pool, from.id, made.id);
    if (done) done = made.mount();
    return done && prepare ? prepare(made.path) : done;
  });
}

status configure_volume(const std::string& path, const string_map& config) {
  constexpr const char* applied = "config";
  const auto found = find_anchor(path);
  if (!found) return apply_btrfs_compression(path, config);
  std::string wanted;
  for (const auto& [key, value] : config)
    if (find_key(found->pool.driver->facts().volume_keys, key)) wanted += key + "=" + value + " ";
  if (found->attribute(applied) == wanted) return ok();
  auto done = found->set_attribute(applied, "unknown");
  if (done) done = found->pool.driver->configure(found->pool, found->id, config);
  return done ? found->set_attribute(applied, wanted) : done;
}

status capture_checkpoint(const anchor& of, const std::string& to) {
  if (auto flushed = flush_volume(of); !flushed) return flushed;
  return create_anchor(to, {of.id.family, {}, true}, [&](const anchor& made) {
    const auto state = made.pool.driver->capture(made.pool, of.id, made.id);
    const auto stored = state ? made.set_attribute(state_attribute, *state) : state.error();
    return stored ? made.set_attribute(source_attribute, "captured") : stored;
  });
}

bool is_unchanged_since(const anchor& checkpoint, const std::string& directory) {
  const auto live = find_anchor(directory);
  if (!live || !flush_volume(*live) || !live->pool.driver->flush(live->pool)) return false;
  const auto changed = live->pool.driver->has_changed(live->pool, live->id, checkpoint.id);
  return changed && !*changed;
}

status receive_checkpoint(const std::string& to, const std::string& family,
                          const checkpoint_stream& stream) {
  const auto name_state = [&](const anchor& made) {
    return made.set_attribute(state_attribute, stream.state);
  };
  if (stream.resume_token.empty())
    if (auto made = create_anchor(to, {family, {}, true}, name_state); !made) return made;
  const auto target = find_anchor(to);
  if (!target || target->attribute(state_attribute) != stream.state)
    return fail(errc::changed,
                "the interrupted transfer of " + to + " was discarded in the meantime");
  const auto received = target->pool.driver->receive(target->pool, target->id, stream);
  return received ? target->set_attribute(source_attribute, "received") : received;
}

}  // namespace muster::storage
