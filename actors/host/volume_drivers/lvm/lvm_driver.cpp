#include "actors/host/volume_drivers/lvm/lvm_driver.hpp"

#include "actors/host/volume_drivers/common/block_volumes.hpp"
#include "actors/host/volume_drivers/common/volume_marks.hpp"
#include "actors/host/volume_drivers/lvm/changed_blocks.hpp"
#include "actors/host/volume_drivers/lvm/volume_group.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::lvm {

namespace {

using storage::checkpoint_stream;
using storage::volume_id;
using storage::volume_pool;

/// Only a complete checkpoint has this tag.
constexpr std::string_view state_tag = "muster.state=";

std::string volume_name(const volume_id& id) { return volume_prefix + id.family + "_" + id.name; }

/// Returns the state of a checkpoint of the family, or else an empty text.
std::string state_in(const logical_volume& volume, const std::string& family) {
  for (const auto& tag : volume.tags)
    if (tag.starts_with(state_tag) && volume.name.starts_with(volume_name({family, {}})))
      return tag.substr(state_tag.size());
  return {};
}

result<logical_volume> find_state(const listing& all, const std::string& family,
                                  const std::string& state) {
  for (const auto& one : all)
    if (state_in(one, family) == state) return one;
  return fail(errc::not_found, "the LVM snapshot with the state " + state + " no longer exists");
}

result<logical_volume> find_named(const listing& all, const std::string& name) {
  const auto at = std::ranges::find(all, name, &logical_volume::name);
  if (at == all.end())
    return fail(errc::not_found, "the logical volume " + name + " no longer exists");
  return *at;
}

status check_space(const thin_pool& pool) {
  const auto state = pool.describe(pool.name);
  MUSTER_TRY(state);
  const auto shortage = shortage_of(pool, *state, refusal_percent);
  return shortage.empty() ? ok()
                          : fail(errc::unavailable, "No space left for new volumes: " + shortage);
}

/// LVM freezes the origin's file system while it creates the snapshot.
status create_snapshot(const thin_pool& pool, const std::string& origin, const volume_id& id,
                       const std::string& state = {}) {
  std::vector<std::string> command{"lvcreate", "--snapshot",    "--ignoreactivationskip",
                                   "--name",   volume_name(id), pool.path(origin)};
  if (!state.empty()) command.insert(command.end(), {"--addtag", std::string(state_tag) + state});
  const auto fits = check_space(pool);
  return fits ? run(command) : fits;
}

status extend(const thin_pool& pool, const volume_id& id, std::uint64_t bytes) {
  return run({"lvextend", "--size", std::to_string(bytes) + "b", pool.path(volume_name(id))});
}

status create_for_stream(const thin_pool& pool, const volume_id& id,
                         const checkpoint_stream& stream, std::uint64_t bytes) {
  if (stream.base_state.empty()) {
    const auto fits = check_space(pool);
    return fits ? pool.create(volume_name(id), bytes) : fits;
  }
  const auto all = list(pool.group);
  const auto base = all ? find_state(*all, id.family, stream.base_state) : all.error();
  const auto made = base ? create_snapshot(pool, base->name, id) : base.error();
  return made && base->bytes < bytes ? extend(pool, id, bytes) : made;
}

storage::volume_driver_facts describe_driver() {
  using namespace key_columns;
  constexpr value_kind name{"string", is_lvm_name};
  constexpr value_kind source{
      "string", [](std::string_view v) { return v.starts_with('/') || is_lvm_name(v); }};
  return {
      "lvm",
      {{"lvm", "lvm2"}, {"thin_delta", "thin-provisioning-tools"}, {"mkfs.ext4", "e2fsprogs"}},
      {{"source", source, acts, harmless, denied,
        "Block device, or existing volume group, that holds the pool"},
       {"source.wipe", values::flag, acts, harmless, denied,
        "Whether the block device is wiped before the pool is created", "false"},
       {"size", values::size, acts, harmless, denied, "Size of the loop file that holds the pool"},
       {"lvm.vg_name", name, acts, harmless, denied,
        "Name of the volume group; by default that of the storage pool"},
       {"lvm.vg.force_reuse", values::flag, acts, harmless, denied,
        "Whether the volume group may have other volumes", "false"},
       {"lvm.thinpool_name", name, acts, harmless, denied, "Thin pool that holds the volumes",
        "IncusThinPool"},
       {"lvm.thinpool_metadata_size", values::size, acts, harmless, denied,
        "Size of the metadata of a new thin pool; by default chosen by LVM"},
       {"lvm.metadata_size", values::size, acts, harmless, denied,
        "Size of the metadata area of a new physical volume, which limits the number of volumes",
        "16MiB"},
       {"volume.lvm.stripes", values::count, acts, harmless, denied,
        "Number of physical volumes that a new thin pool is striped over", "1"},
       {"volume.lvm.stripes.size", values::size, acts, harmless, denied,
        "Size of the stripes of a new thin pool; by default chosen by LVM"},
       {"lvm.use_thinpool", values::flag, acts, harmless, denied,
        "Whether volumes are in a thin pool; only true is supported", "true"}},
      {"source", "size", "lvm.vg_name", "lvm.thinpool_name"},
      true,
      host::block_volume_keys(),
      host::check_block_volume};
}

class lvm_driver final : public storage::volume_driver {
public:
  const storage::volume_driver_facts& facts() const override { return facts_; }
  status check_config(const string_map& before, const string_map& config) const override {
    const auto changes = [&](const char* key) {
      return before.contains(key) && config.contains(key) && before.at(key) != config.at(key);
    };
    if (changes("lvm.thinpool_metadata_size"))
      return fail(errc::bad_request, "lvm.thinpool_metadata_size cannot be changed");
    if (changes("lvm.vg_name") && changes("lvm.thinpool_name"))
      return fail(
          errc::bad_request,
          "lvm.vg_name and lvm.thinpool_name cannot be changed together: change one at a time");
    if (changes("lvm.vg_name") && units::is_true(value_in(config, "lvm.vg.force_reuse")))
      return fail(errc::bad_request,
                  "lvm.vg_name cannot be changed with lvm.vg.force_reuse: other users of the "
                  "volume group depend on its name");
    if (const auto thin = value_in(config, "lvm.use_thinpool");
        !thin.empty() && !units::is_true(thin))
      return fail(errc::bad_request,
                  "lvm.use_thinpool must be true: snapshots and replicas need a thin pool");
    return ok();
  }

  status check_source(const storage::pool_source& source) const override {
    return lvm::check_source(source);
  }

  result<storage::opened_pool> open_pool(const storage::pool_source& source) const override {
    return lvm::open_pool(source);
  }
  status destroy_pool(const storage::pool_source& source) const override {
    return lvm::destroy_pool(source);
  }
  result<std::string> find_damage(const storage::pool_source& source) const override {
    return lvm::find_damage(source);
  }
  status maintain(const volume_pool& pool) const override { return reclaim(pool, {}); }

  result<storage::pool_space> measure(const volume_pool& pool) const override {
    const thin_pool thin(pool.location);
    const auto state = thin.describe(thin.name);
    MUSTER_TRY(state);
    // Without space for metadata, the data space cannot be used.
    const auto used = state->metadata_percent >= refusal_percent ? 100 : state->data_percent;
    return storage::pool_space{
        state->bytes,
        static_cast<std::uint64_t>(static_cast<double>(state->bytes) * (100 - used) / 100)};
  }

  result<storage::mount_arguments> activate(const volume_pool& pool,
                                            const volume_id* id) const override {
    const thin_pool thin(pool.location);
    const auto name = id ? volume_name(*id) : thin.own_volume();
    MUSTER_TRY(thin.activate(name));
    return host::mount_arguments_of(thin.device(name));
  }

  status create(const volume_pool& pool, const volume_id& id,
                const string_map& config) const override {
    const thin_pool thin(pool.location);
    MUSTER_TRY(check_space(thin));
    MUSTER_TRY(thin.create(volume_name(id), host::initial_device_bytes));
    return host::format_device(thin.device(volume_name(id)), config);
  }

  status clone(const volume_pool& pool, const volume_id& from, const volume_id& id) const override {
    const thin_pool thin(pool.location);
    MUSTER_TRY(create_snapshot(thin, volume_name(from), id));
    MUSTER_TRY(thin.activate(volume_name(id)));
    return host::prepare_clone(thin.device(volume_name(id)));
  }

  status configure(const storage::mounted_volume& volume) const override {
    return host::remount_volume(volume);
  }

  status grow(const storage::mounted_volume& volume) const override {
    const thin_pool thin(volume.pool.location);
    return host::grow_file_system(
        thin.device(volume_name(volume.id)), volume.path,
        [&](std::uint64_t bytes) { return extend(thin, volume.id, bytes); });
  }

  status release(const volume_pool& pool, const volume_id& id) const override {
    return host::mark_volume(pool, host::released_mark, id);
  }
  status reclaim(const volume_pool& pool, const std::string& family) const override {
    return host::clean_marked_volumes(pool, host::released_mark, family, [&](const volume_id& id) {
      return thin_pool(pool.location).remove(volume_name(id));
    });
  }

  result<std::string> capture(const volume_pool& pool, const volume_id& of,
                              const volume_id& id) const override {
    const auto taken = create_snapshot(thin_pool(pool.location), volume_name(of), id, id.name);
    return taken ? result<std::string>(id.name) : taken.error();
  }

  result<bool> has_changed(const volume_pool& pool, const volume_id& of,
                           const volume_id& since) const override {
    const thin_pool thin(pool.location);
    const auto all = list(thin.group);
    const auto whole = all ? find_named(*all, thin.name) : all.error();
    const auto base = whole ? find_named(*all, volume_name(since)) : whole;
    const auto live = base ? find_named(*all, volume_name(of)) : base;
    const auto ranges = live
                            ? changed_ranges(thin, whole->chunk_bytes, base->thin_id, live->thin_id)
                            : live.error();
    MUSTER_TRY(ranges);
    // Thawing rewrites the superblock in the first chunk. Any other change reaches the journal or
    // the data.
    return std::ranges::any_of(*ranges, [&](const block_range& one) {
      return one.offset + one.bytes > whole->chunk_bytes;
    });
  }

  result<std::uint64_t> size_of(const volume_pool& pool,
                                const volume_id& checkpoint) const override {
    const thin_pool thin(pool.location);
    const auto active = thin.activate(volume_name(checkpoint));
    const auto state = active ? thin.describe(volume_name(checkpoint)) : active.error();
    MUSTER_TRY(state);
    // lvs rounds to hundredths of a percent, and the caller needs a lower bound.
    return static_cast<std::uint64_t>(static_cast<double>(state->bytes) *
                                      std::max(0.0, state->data_percent - 0.01) / 100);
  }

  /// Thin volumes can be compared in any order, so each older checkpoint of the family can be a
  /// base.
  result<std::vector<std::string>> history(const volume_pool& pool,
                                           const volume_id& checkpoint) const override {
    const auto all = list(thin_pool(pool.location).group);
    MUSTER_TRY(all);
    std::vector<std::string> states;
    for (const auto& one : *all) {
      const auto state = state_in(one, checkpoint.family);
      if (state.empty()) continue;
      states.insert(states.begin(), state);
      if (one.name == volume_name(checkpoint)) return states;
    }
    return fail(errc::not_found,
                "the logical volume " + volume_name(checkpoint) + " no longer exists");
  }

  status send(const volume_pool& pool, const std::string& family,
              const checkpoint_stream& stream) const override {
    const thin_pool thin(pool.location);
    const auto all = list(thin.group);
    const auto whole = all ? find_named(*all, thin.name) : all.error();
    const auto sent = whole ? find_state(*all, family, stream.state) : whole;
    MUSTER_TRY(sent);
    const auto base =
        stream.base_state.empty() ? logical_volume{} : find_state(*all, family, stream.base_state);
    const auto ranges = base
                            ? changed_ranges(thin, whole->chunk_bytes, base->thin_id, sent->thin_id)
                            : base.error();
    const auto active = ranges ? thin.activate(sent->name) : ranges.error();
    return active ? send_ranges(thin.device(sent->name), *ranges, STDOUT_FILENO) : active;
  }

  status receive(const volume_pool& pool, const volume_id& id,
                 const checkpoint_stream& stream) const override {
    const thin_pool thin(pool.location);
    const auto bytes = receive_size(STDIN_FILENO);
    MUSTER_TRY(bytes ? create_for_stream(thin, id, stream, *bytes) : bytes.error());
    MUSTER_TRY(receive_ranges(thin.device(volume_name(id)), STDIN_FILENO));
    return run({"lvchange", "--addtag", std::string(state_tag) + stream.state,
                thin.path(volume_name(id))});
  }

private:
  const storage::volume_driver_facts facts_ = describe_driver();
};

}  // namespace

const storage::volume_driver& driver() {
  static const lvm_driver instance;
  return instance;
}

}  // namespace muster::lvm
