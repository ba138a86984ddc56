#include "actors/host/volume_drivers/ceph/ceph_driver.hpp"

#include "actors/host/volume_drivers/ceph/blocklist.hpp"
#include "actors/host/volume_drivers/ceph/commands.hpp"
#include "actors/host/volume_drivers/ceph/rbd_storage.hpp"
#include "actors/host/volume_drivers/common/block_volumes.hpp"
#include "actors/host/volume_drivers/common/volume_marks.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/driver_pools/volume_pools.hpp"

#include <algorithm>
#include <iterator>
#include <unistd.h>

namespace muster::ceph {

namespace {

using storage::volume_id;
using storage::volume_pool;

constexpr std::string_view origin_prefix = "muster-origin-";
constexpr std::chrono::seconds probe_timeout{20};

result<std::string> location_of(const storage::pool_source& source) {
  const auto value = [&](const char* key, const std::string& otherwise) {
    const auto text = value_in(source.config, key);
    return text.empty() || text == source.default_file ? otherwise : text;
  };
  const auto pool = value("source", value("ceph.osd.pool_name", source.name));
  if (pool != value("ceph.osd.pool_name", pool))
    return fail(errc::refused, "The source must match ceph.osd.pool_name if specified");
  if (!is_ceph_name(pool))
    return fail(errc::refused,
                "\"" + pool + "\" is not a valid name for an OSD pool: set ceph.osd.pool_name");
  return value("ceph.cluster_name", "ceph") + " " + value("ceph.user.name", "admin") + " " + pool +
         " " + sha256_hex(source.cluster + "/" + source.name).substr(0, 12) + " " +
         value("ceph.osd.data_pool_name", "");
}

std::string probe_object(const connection& ceph) { return "muster-" + ceph.scope; }

status create_osd_pool(const connection& ceph, const std::string& placement_groups) {
  const auto pools = ceph.output_of({"rados", "lspools"}, probe_timeout);
  MUSTER_TRY(pools);
  if (("\n" + *pools + "\n").find("\n" + ceph.pool + "\n") != std::string::npos) return ok();
  const auto run = [&](const std::vector<std::string>& command) -> status {
    const auto done = ceph.run(command);
    if (done) return ok();
    return fail(errc::refused,
                "The OSD pool " + ceph.pool +
                    " does not exist, and cannot be created: " + done.error().detail);
  };
  MUSTER_TRY(run({"ceph", "osd", "pool", "create", ceph.pool,
                  placement_groups.empty() ? "32" : placement_groups}));
  return run({"ceph", "osd", "pool", "application", "enable", ceph.pool, "rbd"});
}

/// Incus marks its OSD pools with a placeholder image.
status check_unused_by_incus(const connection& ceph) {
  const auto images = ceph.output_of({"rbd", "ls", ceph.pool});
  MUSTER_TRY(images);
  if (("\n" + *images + "\n").find("\nincus_" + ceph.pool + "\n") == std::string::npos) return ok();
  return fail(errc::refused,
              "The OSD pool " + ceph.pool +
                  " is in use by an Incus server, which may delete it with its storage pool: "
                  "choose another OSD pool, or set ceph.osd.force_reuse=true");
}

status check_features(const std::string& text) {
  if (text.empty()) return ok();
  const auto chosen = units::list(text);
  for (const auto& feature : chosen)
    if (std::ranges::count(units::list(default_features), feature) == 0)
      return fail(errc::bad_request, "ceph.rbd.features cannot have \"" + feature +
                                         "\": choose from " + default_features);
  const auto has = [&](const char* feature) { return std::ranges::count(chosen, feature) != 0; };
  if (!has("layering"))
    return fail(errc::bad_request,
                "ceph.rbd.features must have layering, which snapshots and copies need");
  if ((has("object-map") || has("fast-diff")) && !has("exclusive-lock"))
    return fail(errc::bad_request,
                "ceph.rbd.features must have exclusive-lock for object-map and fast-diff");
  return ok();
}

std::string features_of(const volume_pool& pool) {
  auto text = storage::pool_setting(pool, "ceph.rbd.features");
  std::erase(text, ' ');
  return text;
}

/// Without an object map, RBD visits every possible object of an image.
std::chrono::seconds whole_image_timeout(const volume_pool& pool) {
  return features_of(pool).empty() ? command_timeout : 10 * command_timeout;
}

/// `noshare` gives each image a client of its own, so that blocklisting affects only that image.
/// `exclusive` would prevent snapshots.
result<mapping> map_image(const volume_pool& pool, const volume_id& id) {
  const connection ceph(pool.location);
  const auto done =
      mapping_of(id)
          ? ok()
          : ceph.run({"rbd", "map", "--options=noshare,noudev", ceph.path(image_of(id))});
  return done ? mapping_of(id) : done.error();
}

/// Removes the snapshots that interrupted clones have left.
status remove_origins(const connection& ceph, const std::string& image) {
  const auto text = ceph.output_of({"rbd", "snap", "ls", image});
  auto done = text ? ok() : text.error();
  std::istringstream words(text ? *text : "");
  for (std::string word; done && words >> word;)
    if (word.starts_with(origin_prefix)) done = ceph.run({"rbd", "snap", "rm", image + "@" + word});
  return done;
}

/// An image that has clones goes to RBD's trash, and Ceph deletes it with its last clone.
status destroy_image(const volume_pool& pool, const volume_id& id) {
  MUSTER_TRY(rbd_storage().deactivate(pool, id));
  const connection ceph(pool.location);
  const auto image = ceph.path(image_of(id));
  const auto remove = [&] {
    return ceph.remove({"rbd", "rm", "--rbd_move_parent_to_trash_on_remove=true", image},
                       whole_image_timeout(pool));
  };
  auto done = remove();
  if (!done && done.error().code == errc::refused && remove_origins(ceph, image)) done = remove();
  return done ? done
              : fail(done.error().code,
                     "Failed to delete the RBD image " + image + ": " + done.error().detail);
}

/// The kernel maps no image that has more than 16 ancestors.
bool has_many_ancestors(const mapping& of) {
  constexpr int ancestors_max = 10;
  std::istringstream words(of.attribute("parent"));
  return std::count(std::istream_iterator<std::string>(words), {}, "image_id") >= ancestors_max;
}

storage::volume_driver_facts describe_driver() {
  using namespace key_columns;
  constexpr value_kind name{"string", is_ceph_name};
  constexpr value_kind count{"integer",
                             [](std::string_view v) { return units::number(v).value_or(0) != 0; }};
  return {"ceph",
          {{"rbd", package}, {"rados", package}, {"ceph", package}, {"mkfs.ext4", "e2fsprogs"}},
          {{"source", name, acts, harmless, denied,
            "OSD pool that holds the images; the same on all members"},
           {"ceph.cluster_name", name, acts, harmless, denied,
            "Name of the Ceph cluster, which selects its files in /etc/ceph", "ceph"},
           {"ceph.user.name", name, acts, harmless, denied, "Ceph user, without the prefix client",
            "admin"},
           {"ceph.osd.pool_name", name, acts, harmless, denied,
            "OSD pool, if source is not set; by default the name of the storage pool"},
           {"ceph.osd.data_pool_name", name, acts, harmless, denied,
            "OSD pool for the data of new images, such as an erasure-coded pool"},
           {"ceph.osd.pg_num", count, acts, harmless, denied,
            "Number of placement groups, if the OSD pool is created", "32"},
           {"ceph.rbd.features", values::plain, acts, harmless, denied,
            "Features of new images: layering, and any other of the default", default_features},
           {"ceph.rbd.du", values::flag, acts, harmless, denied,
            "Whether the disk usage of stopped instances is reported", "true"},
           {"ceph.osd.force_reuse", values::flag, acts, harmless, denied,
            "Whether the OSD pool may be one that an Incus server uses", "false"},
           {"ceph.rbd.clone_copy", values::flag, acts, harmless, denied,
            "Whether copies are clones; only true is supported", "true"}},
          {"source"},
          true,
          host::block_volume_keys(),
          host::check_block_volume};
}

class ceph_driver final : public storage::volume_driver {
public:
  const storage::volume_driver_facts& facts() const override { return facts_; }
  const storage::shared_storage* shared() const override { return &rbd_storage(); }

  status check_config(const string_map& before, const string_map& config) const override {
    for (const std::string key : {"ceph.cluster_name", "ceph.osd.pool_name", "ceph.osd.pg_num"})
      if (!before.empty() && value_in(before, key) != value_in(config, key))
        return fail(errc::bad_request, key + " cannot be changed");
    MUSTER_TRY(check_features(value_in(config, "ceph.rbd.features")));
    if (const auto clones = value_in(config, "ceph.rbd.clone_copy");
        !clones.empty() && !units::is_true(clones))
      return fail(errc::bad_request, "ceph.rbd.clone_copy must be true: copies are always clones");
    return ok();
  }

  /// Contacts Ceph only for a new pool, so that a member starts while Ceph is down.
  result<storage::opened_pool> open_pool(const storage::pool_source& source) const override {
    const auto location = location_of(source);
    MUSTER_TRY(location);
    const connection ceph(*location);
    if (::access("/sys/bus/rbd", F_OK) != 0)
      if (const auto loaded = host::run_program({"modprobe", "rbd"}, command_timeout); !loaded)
        return fail(errc::refused,
                    loaded.error().detail + ": a ceph pool needs a kernel with the module rbd");
    MUSTER_TRY(source.is_new ? create_osd_pool(ceph, value_in(source.config, "ceph.osd.pg_num"))
                             : ok());
    if (source.is_new && !units::is_true(value_in(source.config, "ceph.osd.force_reuse")))
      MUSTER_TRY(check_unused_by_incus(ceph));
    if (const auto fenced = source.is_new ? try_blocklist(ceph) : ok(); !fenced)
      return fail(errc::refused, fenced.error().detail);
    if (source.is_new) MUSTER_TRY(probe(ceph));
    return storage::opened_pool{*location, {{"source", ceph.pool}}};
  }

  status destroy_pool(const storage::pool_source& source) const override {
    const auto location = location_of(source);
    MUSTER_TRY(location);
    const connection ceph(*location);
    return ceph.remove({"rados", "rm", probe_object(ceph)});
  }

  result<std::string> find_damage(const storage::pool_source& source) const override {
    const auto location = location_of(source);
    MUSTER_TRY(location);
    const connection ceph(*location);
    const auto written = probe(ceph);
    if (written) return std::string{};
    if (written.error().code == errc::unavailable &&
        ceph.run({"rados", "stat", probe_object(ceph)}, probe_timeout))
      return probe(ceph)
                 ? ""
                 : "the OSD pool " + ceph.pool +
                       " accepts no writes, usually because it is full: run ceph health detail";
    return written.error().detail;
  }

  status maintain(const volume_pool& pool) const override { return reclaim(pool, {}); }

  result<storage::pool_space> measure(const volume_pool& pool) const override {
    const connection ceph(pool.location);
    const auto text =
        ceph.ask_monitor({R"({"prefix": "df", "detail": "detail", "format": "json"})"});
    const auto report = text ? json_object::parse(*text) : text.error();
    MUSTER_TRY(report);
    const auto& name = ceph.data_pool.empty() ? ceph.pool : ceph.data_pool;
    for (const auto& one : report->objects("pools").value_or(std::vector<json_object>{})) {
      if (one.text("name") != name) continue;
      const auto bytes = [&](const char* field) {
        return static_cast<std::uint64_t>(one.object("stats").number(field));
      };
      auto total = bytes("stored") + bytes("max_avail");
      if (bytes("quota_bytes") != 0) total = std::min(total, bytes("quota_bytes"));
      return storage::pool_space{total, total - std::min(total, bytes("stored"))};
    }
    return fail(errc::not_found, "ceph df does not list the OSD pool " + name +
                                     ": check that a Ceph manager is running");
  }

  result<storage::mount_arguments> activate(const volume_pool& pool,
                                            const volume_id* id) const override {
    const auto mapped = map_image(pool, *id);
    MUSTER_TRY(mapped);
    return host::mount_arguments_of(mapped->device());
  }

  status create(const volume_pool& pool, const volume_id& id,
                const string_map& config) const override {
    const connection ceph(pool.location);
    const auto made =
        ceph.create({"rbd", "create", "--size", std::to_string(host::initial_device_bytes) + "B",
                     ceph.path(image_of(id))},
                    features_of(pool));
    const auto mapped = made ? map_image(pool, id) : made.error();
    return mapped ? host::format_device(mapped->device(), config) : mapped.error();
  }

  /// The snapshot is crash-consistent, and mounting the clone replays its journal. Ceph keeps the
  /// removed snapshot for as long as the clone needs it.
  status clone(const volume_pool& pool, const volume_id& from, const volume_id& id) const override {
    const auto source = mapping_of(from);
    MUSTER_TRY(source);
    const connection ceph(pool.location);
    const auto image = ceph.path(image_of(id));
    const auto origin = ceph.path(image_of(from)) + "@" + std::string(origin_prefix) + id.name;
    MUSTER_TRY(ceph.run({"rbd", "snap", "create", "--skip-quiesce", origin}));
    auto done = ceph.create({"rbd", "clone", "--rbd_default_clone_format=2", origin, image},
                            features_of(pool));
    if (auto removed = ceph.run({"rbd", "snap", "rm", origin}); done) done = removed;
    if (done && has_many_ancestors(*source))
      done = ceph.run({"rbd", "flatten", image}, whole_image_timeout(pool));
    const auto mapped = done ? map_image(pool, id) : done.error();
    return mapped ? host::prepare_clone(mapped->device()) : mapped.error();
  }

  status configure(const storage::mounted_volume& volume) const override {
    return host::remount_volume(volume);
  }

  status grow(const storage::mounted_volume& volume) const override {
    const auto mapped = mapping_of(volume.id);
    MUSTER_TRY(mapped);
    const connection ceph(volume.pool.location);
    return host::grow_file_system(mapped->device(), volume.path, [&](std::uint64_t bytes) {
      return ceph.run(
          {"rbd", "resize", "--size", std::to_string(bytes) + "B", ceph.path(image_of(volume.id))});
    });
  }

  status release(const volume_pool& pool, const volume_id& id) const override {
    return host::mark_volume(pool, host::released_mark, id);
  }
  status reclaim(const volume_pool& pool, const std::string& family) const override {
    const auto unmapped = host::clean_marked_volumes(
        pool, host::disowned_mark, family,
        [&](const volume_id& id) { return rbd_storage().deactivate(pool, id); });
    const auto destroyed =
        host::clean_marked_volumes(pool, host::released_mark, family,
                                   [&](const volume_id& id) { return destroy_image(pool, id); });
    return unmapped ? destroyed : unmapped;
  }

private:
  static status probe(const connection& ceph) {
    return ceph.run({"rados", "setomapval", probe_object(ceph), "probe", "1"}, probe_timeout);
  }

  const storage::volume_driver_facts facts_ = describe_driver();
};

}  // namespace

const storage::volume_driver& driver() {
  static const ceph_driver instance;
  return instance;
}

}  // namespace muster::ceph
