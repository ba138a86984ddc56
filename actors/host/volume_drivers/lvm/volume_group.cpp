#include "actors/host/volume_drivers/lvm/volume_group.hpp"

#include "actors/host/process/process.hpp"
#include "actors/host/volume_drivers/common/backing_files.hpp"
#include "actors/host/volume_drivers/common/block_volumes.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>
#include <sstream>
#include <unistd.h>

namespace muster::lvm {

namespace {

/// This share of a volume group stays free, so that an operator can always enlarge a full thin
/// pool.
constexpr std::uint64_t spare_percent = 5;

struct parsed_source {
  std::string text;
  bool is_file;
  bool is_group;
  thin_pool pool;
  std::string tag;  ///< marks the volume group and the thin pool if they were created for this pool
};

result<parsed_source> parse_source(const storage::pool_source& source) {
  const auto value = [&](const char* key, const std::string& otherwise) {
    const auto text = value_in(source.config, key);
    return text.empty() ? otherwise : text;
  };
  const auto text = value("source", source.default_file);
  const bool is_file = text == source.default_file;
  const bool is_group = !text.starts_with('/');
  const auto group = value("lvm.vg_name", is_group ? text : source.name);
  if (source.is_new && is_group && group != text)
    return fail(errc::refused, "The source must match lvm.vg_name if specified");
  if (!is_lvm_name(group))
    return fail(errc::refused,
                "\"" + group + "\" is not a valid name for a volume group: set lvm.vg_name");
  if (is_group && !value("lvm.metadata_size", "").empty())
    return fail(errc::refused, "lvm.metadata_size applies only to a new volume group: unset it");
  if (!is_file && !value("size", "").empty())
    return fail(errc::refused, "size applies only to a pool in a loop file: unset size or source");
  if ((is_file || is_group) && units::is_true(value("source.wipe", "")))
    return fail(errc::refused, "source.wipe applies only to a block device");
  return parsed_source{text, is_file, is_group,
                       thin_pool(group + "/" + value("lvm.thinpool_name", "IncusThinPool")),
                       "muster.created=" + sha256_hex(source.name + "\n" + text).substr(0, 16)};
}

result<std::string> run_util_linux(const std::vector<std::string>& command) {
  return host::program_output(command, command_timeout, nullptr);
}

/// Returns the file's loop device, which is created if necessary.
result<std::string> loop_device_of(const std::string& file) {
  return run_util_linux({"losetup", "--find", "--nooverlap", "--show", file});
}

/// Returns the tags of a volume group, or nothing if the group does not exist.
result<std::optional<std::string>> tags_of(const std::string& group) {
  const auto text =
      output_of({"vgs", "--noheadings", "-o", "vg_name,vg_tags", "--select", "vg_name=" + group});
  MUSTER_TRY(text);
  return text->empty() ? std::nullopt : std::optional(*text);
}

/// Returns the value of a size key as an argument for LVM; `otherwise` if the key is unset or 0.
std::string size_argument(const storage::pool_source& source, const char* key,
                          const std::string& otherwise = {}) {
  const auto bytes = units::bytes(value_in(source.config, key)).value_or(0);
  return bytes == 0 ? otherwise : std::to_string((bytes + 1023) >> 10) + "k";
}

status create_group(const storage::pool_source& source, const parsed_source& from,
                    std::uint64_t bytes) {
  const auto& group = from.pool.group;
  const auto tags = tags_of(group);
  MUSTER_TRY(tags);
  if (*tags && (*tags)->find(from.tag) != std::string::npos) return ok();
  if (*tags)
    return fail(errc::refused, "A volume group named " + group + " already exists: set source=" +
                                   group + " to use it, or choose another lvm.vg_name");
  const auto is_used = host::holds_data(from.text, from.is_file);
  MUSTER_TRY(is_used);
  if (*is_used && from.is_file)
    return fail(errc::refused, from.text + " already exists: move it away");
  if (*is_used && !units::is_true(value_in(source.config, "source.wipe")))
    return fail(errc::refused, from.text +
                                   " holds data: set source.wipe=true to wipe it, or set source to "
                                   "the name of its volume group to use that");
  if (*is_used) MUSTER_TRY(run_util_linux({"wipefs", "--all", from.text}));
  if (from.is_file && bytes < (256U << 20))
    return fail(errc::refused, "The size is too small for an lvm pool: it needs 256MiB");
  MUSTER_TRY(from.is_file ? host::resize_loop_file(from.text, bytes) : ok());
  const auto device = from.is_file ? loop_device_of(from.text) : from.text;
  // The metadata area limits the number of volumes; the default suffices only for about 1,000.
  return device ? run({"vgcreate",
                       "--metadatasize=" + size_argument(source, "lvm.metadata_size", "16m"),
                       "--addtag", from.tag, group, *device})
                : device.error();
}

/// Creates the thin pool and the pool's own file system, unless they exist.
status create_own_volume(const storage::pool_source& source, const parsed_source& from) {
  const auto& pool = from.pool;
  const auto all = list(pool.group);
  MUSTER_TRY(all);
  const auto has = [&](const std::string& name) {
    return std::ranges::count(*all, name, &logical_volume::name) != 0;
  };
  if (has(pool.own_volume())) return ok();
  const auto unfinished = pool.own_volume() + ".new";
  for (const auto& one : *all)
    if (one.name != pool.name && one.name != unfinished &&
        !units::is_true(value_in(source.config, "lvm.vg.force_reuse")))
      return fail(errc::refused,
                  "Volume group \"" + pool.group +
                      "\" is not empty: set lvm.vg.force_reuse=true to share it with " + one.name);
  std::vector<std::string> command{
      "lvcreate",          "--yes",    "--extents=" + std::to_string(100 - spare_percent) + "%FREE",
      "--errorwhenfull=y", "--addtag", from.tag,
      "--thinpool",        pool.name,  pool.group};
  if (const auto size = size_argument(source, "lvm.thinpool_metadata_size"); !size.empty())
    command.push_back("--poolmetadatasize=" + size);
  const auto stripes = units::number(value_in(source.config, "volume.lvm.stripes")).value_or(1);
  if (stripes > 1) command.push_back("--stripes=" + std::to_string(stripes));
  if (const auto size = size_argument(source, "volume.lvm.stripes.size"); !size.empty())
    command.push_back("--stripesize=" + size);
  for (const auto& one : *all)
    if (stripes > 1 && one.name == pool.name && std::ranges::count(one.tags, from.tag) == 0)
      return fail(errc::refused,
                  "The thin pool " + pool.name + " already exists: unset volume.lvm.stripes");
  if (!has(pool.name)) MUSTER_TRY(run(command));
  constexpr std::uint64_t own_bytes = 1ULL << 40;  // mostly for unpacked images
  MUSTER_TRY(has(unfinished) ? pool.activate(unfinished) : pool.create(unfinished, own_bytes));
  MUSTER_TRY(host::format_device(pool.device(unfinished), {}, true));
  return run({"lvrename", pool.group, unfinished, pool.own_volume()});
}

status rename_group(const thin_pool& old, const std::string& name) {
  const auto tags = tags_of(old.group);
  if (!tags || !*tags)
    return tags ? ok() : tags.error();  // an interrupted attempt has renamed the group
  const auto all = list(old.group);
  MUSTER_TRY(all);
  for (const auto& one : *all)
    if (one.name != old.name && (one.thin_pool != old.name || !one.name.starts_with("muster")))
      return fail(errc::refused, "the volume group also holds " + one.name);
  return run({"vgrename", old.group, name});
}

status rename_thin_pool(const thin_pool& old, const thin_pool& next) {
  const auto all = list(old.group);
  MUSTER_TRY(all);
  const auto has = [&](const std::string& name) {
    return std::ranges::count(*all, name, &logical_volume::name) != 0;
  };
  if (!has(old.own_volume())) return ok();  // an interrupted attempt has renamed both volumes
  if (has(next.own_volume()))
    return fail(errc::refused, next.path(next.own_volume()) + " already exists");
  const auto done = has(old.name) ? run({"lvrename", old.group, old.name, next.name}) : ok();
  return done ? run({"lvrename", old.group, old.own_volume(), next.own_volume()}) : done;
}

/// Applies a change of `lvm.vg_name` or `lvm.thinpool_name`. Volumes stay mounted.
status apply_new_names(const string_map& before, const thin_pool& next) {
  const thin_pool old(value_in(before, "lvm.vg_name") + "/" +
                      value_in(before, "lvm.thinpool_name"));
  if (old.group.empty() || old.name.empty()) return ok();
  auto done = old.group == next.group ? ok() : rename_group(old, next.group);
  if (done && old.name != next.name) done = rename_thin_pool(thin_pool(next.path(old.name)), next);
  return done ? done
              : fail(errc::refused, "Failed to rename " + old.path(old.name) + ": " +
                                        done.error().detail +
                                        ". Set the key to its former value or to another name");
}

/// Each step is repeated, because an earlier attempt may have been interrupted.
status grow_loop_file(const parsed_source& from, std::uint64_t bytes) {
  const auto resized = host::resize_loop_file(from.text, bytes);
  const auto device = resized ? loop_device_of(from.text) : resized.error();
  MUSTER_TRY(device);
  MUSTER_TRY(run_util_linux({"losetup", "--set-capacity", *device}));
  MUSTER_TRY(output_of({"pvresize", *device}));
  const auto free =
      output_of({"vgs", "--noheadings", "-o", "vg_free_count,vg_extent_count", from.pool.group});
  MUSTER_TRY(free);
  std::uint64_t extents = 0;
  std::uint64_t total = 0;
  if (!(std::istringstream(*free) >> extents >> total))
    return fail(errc::corrupt, "vgs printed unexpected sizes: " + *free);
  const auto spare = total * spare_percent / 100 + 1;
  if (extents <= spare + 1) return ok();
  return run({"lvextend", "--extents=+" + std::to_string(extents - spare),
              from.pool.path(from.pool.name)});
}

status destroy_group(const parsed_source& from) {
  const auto devices = output_of({"vgs", "--noheadings", "-o", "pv_name", from.pool.group});
  MUSTER_TRY(devices);
  auto done = run({"vgremove", from.pool.group});
  std::istringstream names(*devices);
  for (std::string device; done && names >> device;) done = run({"pvremove", device});
  if (!done || !from.is_file) return done;
  const auto loop = loop_device_of(from.text);
  MUSTER_TRY(loop ? run_util_linux({"losetup", "--detach", *loop}) : loop);
  return host::remove_loop_file(from.text);
}

}  // namespace

bool is_lvm_name(std::string_view name) {
  constexpr std::size_t length_max = 40;  // device-mapper allows 127 bytes, and doubles each hyphen
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.' || c == '+';
  };
  return !name.empty() && name.size() <= length_max && name.front() != '-' && name.front() != '.' &&
         std::ranges::all_of(name, is_allowed);
}

status check_source(const storage::pool_source& source) {
  const auto from = parse_source(source);
  MUSTER_TRY(from);
  if (!from->is_group) return from->is_file ? ok() : host::check_device_exists(from->text);
  const auto tags = tags_of(from->pool.group);
  MUSTER_TRY(tags);
  if (*tags) return ok();
  return fail(errc::refused, "The volume group \"" + from->pool.group + "\" does not exist");
}

result<storage::opened_pool> open_pool(const storage::pool_source& source) {
  const auto from = parse_source(source);
  MUSTER_TRY(from);
  const auto& pool = from->pool;
  storage::opened_pool opened{
      pool.path(pool.name),
      {{"source", from->text}, {"lvm.vg_name", pool.group}, {"lvm.thinpool_name", pool.name}}};
  if (from->is_file) opened.chosen["size"] = host::loop_file_size(source);
  const auto bytes = units::bytes(value_in(opened.chosen, "size")).value_or(0);
  if (from->is_file && (!source.is_new || ::access(from->text.c_str(), F_OK) == 0))
    MUSTER_TRY(loop_device_of(from->text));
  MUSTER_TRY(source.is_new && !from->is_group ? create_group(source, *from, bytes) : ok());
  if (source.is_new) MUSTER_TRY(create_own_volume(source, *from));
  MUSTER_TRY(apply_new_names(source.before, pool));
  MUSTER_TRY(pool.activate(pool.own_volume()));
  if (from->is_file && !source.is_new) MUSTER_TRY(grow_loop_file(*from, bytes));
  return opened;
}

status destroy_pool(const storage::pool_source& source) {
  const auto from = parse_source(source);
  auto others = from ? list(from->pool.group) : from.error();
  MUSTER_TRY(others);
  const auto& pool = from->pool;
  bool removes_thin_pool = false;
  for (const auto& one : *others) {
    if (one.thin_pool == pool.name && one.name.starts_with(volume_prefix))
      return fail(errc::refused,
                  "The storage pool was deleted, but cannot be cleaned up while it contains " +
                      pool.path(one.name) +
                      ". muster keeps trying; if that volume remains, rename or remove it");
    if (one.name == pool.name) removes_thin_pool = std::ranges::count(one.tags, from->tag) != 0;
  }
  std::erase_if(*others, [&](const auto& one) {
    return one.name == pool.name || one.name == pool.own_volume();
  });
  MUSTER_TRY(pool.remove(pool.own_volume()));
  if (!removes_thin_pool || std::ranges::count(*others, pool.name, &logical_volume::thin_pool) != 0)
    return ok();
  if (auto removed = pool.remove(pool.name); !removed || !others->empty()) return removed;
  const auto tags = tags_of(pool.group);
  MUSTER_TRY(tags);
  return tags->value_or("").find(from->tag) == std::string::npos ? ok() : destroy_group(*from);
}

std::string shortage_of(const thin_pool& pool, const logical_volume& state, double percent) {
  const auto name = pool.path(pool.name);
  const auto start = "the thin pool " + name + " has used at least " +
                     std::to_string(static_cast<int>(percent)) + " % of its ";
  if (state.metadata_percent >= percent)
    return start + "metadata space: run lvextend --poolmetadatasize +SIZE " + name;
  if (state.data_percent >= percent)
    return start + "data space: delete volumes or snapshots, or run lvextend --size +SIZE " + name;
  return {};
}

result<std::string> find_damage(const storage::pool_source& source) {
  const auto from = parse_source(source);
  const auto state = from ? from->pool.describe(from->pool.name) : from.error();
  MUSTER_TRY(state);
  constexpr std::size_t health_column = 8;
  const char health = state->attributes[health_column];
  if (health == '-' || health == 'D' || state->metadata_percent >= refusal_percent)
    return shortage_of(from->pool, *state, warning_percent);
  return "the thin pool " + from->pool.path(from->pool.name) +
         (health == 'p' ? " lacks a disk" : " has failed or is read-only") +
         ": run lvs -a -o +lv_health_status " + from->pool.group;
}

}  // namespace muster::lvm
