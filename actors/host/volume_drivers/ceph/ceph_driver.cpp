#include "actors/host/volume_drivers/ceph/ceph_driver.hpp"

#include "actors/host/volume_drivers/ceph/commands.hpp"
#include "actors/host/volume_drivers/ceph/rbd_storage.hpp"
#include "actors/host/volume_drivers/common/block_volumes.hpp"
#include "actors/host/volume_drivers/common/volume_marks.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/disk/sha256.hpp"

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
  if (!pools) return pools.error();
  if (("\n" + *pools + "\n").find("\n" + ceph.pool + "\n") != std::string::npos) return ok();
  auto done = ceph.run({"ceph", "osd", "pool", "create", ceph.pool,
                        placement_groups.empty() ? "32" : placement_groups});
  if (done) done = ceph.run({"ceph", "osd", "pool", "application", "enable", ceph.pool, "rbd"});
  return done ? done
              : fail(errc::refused,
                     "The OSD pool " + ceph.pool +
                         " does not exist, and cannot be created: " + done.error().detail);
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
  if (auto unmapped = rbd_storage().deactivate(pool, id); !unmapped) return unmapped;
  const connection ceph(pool.location);
  const auto image = ceph.path(image_of(id));
  const auto remove = [&] {
    return ceph.remove({"rbd", "rm", "--rbd_move_parent_to_trash_on_remove=true", image});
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
  return {
      "ceph",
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
        "Features that images must have; they always have all of the default", required_features},
       {"ceph.rbd.clone_copy", values::flag, acts, harmless, denied,
        "Whether copies are clones; only true is supported", "true"}},
      {"source"},
      true,
      host::block_volume_keys()};
}

class ceph_driver final : public storage::volume_driver {
public:
  const storage::volume_driver_facts& facts() const override { return facts_; }
  const storage::shared_storage* shared() const override { return &rbd_storage(); }

  status check_config(const string_map& before, const string_map& config) const override {
    for (const std::string key : {"ceph.cluster_name", "ceph.osd.pool_name", "ceph.osd.pg_num"})
      if (!before.empty() && value_in(before, key) != value_in(config, key))
        return fail(errc::bad_request, key + " cannot be changed");
    const auto supported = units::list(required_features);
    for (const auto& feature : units::list(value_in(config, "ceph.rbd.features")))
      if (!feature.empty() && std::ranges::count(supported, feature) == 0)
        return fail(errc::bad_request, "ceph.rbd.features cannot have " + feature +
                                           ": images have the features " + required_features);
    if (const auto clones = value_in(config, "ceph.rbd.clone_copy");
        !clones.empty() && !units::is_true(clones))
      return fail(errc::bad_request, "ceph.rbd.clone_copy must be true: copies are always clones");
    return ok();
  }

  /// Contacts Ceph only for a new pool, so that a member starts while Ceph is down.
  result<storage::opened_pool> open_pool(const storage::pool_source& source) const override {
    const auto location = location_of(source);
    if (!location) return location.error();
    const connection ceph(*location);
    if (::access("/sys/bus/rbd", F_OK) != 0)
      if (const auto loaded = host::run_program({"modprobe", "rbd"}, command_timeout); !loaded)
        return fail(errc::refused,
                    loaded.error().detail + ": a ceph pool needs a kernel with the module rbd");
    auto done =
        source.is_new ? create_osd_pool(ceph, value_in(source.config, "ceph.osd.pg_num")) : ok();
    if (done && source.is_new) done = probe(ceph);
    if (!done) return done.error();
    return storage::opened_pool{*location, {{"source", ceph.pool}}};
  }

  status destroy_pool(const storage::pool_source& source) const override {
    const auto location = location_of(source);
    if (!location) return location.error();
    const connection ceph(*location);
    return ceph.remove({"rados", "rm", probe_object(ceph)});
  }

  result<std::string> find_damage(const storage::pool_source& source) const override {
    const auto location = location_of(source);
    if (!location) return location.error();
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
    const auto text = ceph.ask_monitor(R"({"prefix": "df", "detail": "detail", "format": "json"})");
    const auto report = text ? json_object::parse(*text) : text.error();
    if (!report) return report.error();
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

  /// `noshare` gives each image a client of its own, so that blocklisting affects only that image.
  /// `exclusive` would prevent snapshots.
  result<storage::mount_arguments> activate(const volume_pool& pool,
                                            const volume_id* id) const override {
    const connection ceph(pool.location);
    const auto done =
        mapping_of(*id)
            ? ok()
            : ceph.run({"rbd", "map", "--options=noshare,noudev", ceph.path(image_of(*id))});
    const auto mapped = done ? mapping_of(*id) : done.error();
    if (!mapped) return mapped.error();
    return host::mount_arguments_of(mapped->device());
  }

  status create(const volume_pool& pool, const volume_id& id) const override {
    const connection ceph(pool.location);
    const auto made =
        ceph.create({"rbd", "create", "--size", std::to_string(host::initial_device_bytes) + "B",
                     ceph.path(image_of(id))});
    const auto active = made ? activate(pool, &id) : made.error();
    return active ? host::format_device(active->source) : active.error();
  }

  /// The snapshot is crash-consistent, and mounting the clone replays its journal. Ceph keeps the
  /// removed snapshot for as long as the clone needs it.
  status clone(const volume_pool& pool, const volume_id& from, const volume_id& id) const override {
    const auto source = mapping_of(from);
    if (!source) return source.error();
    const connection ceph(pool.location);
    const auto image = ceph.path(image_of(id));
    const auto origin = ceph.path(image_of(from)) + "@" + std::string(origin_prefix) + id.name;
    if (auto taken = ceph.run({"rbd", "snap", "create", "--skip-quiesce", origin}); !taken)
      return taken;
    auto done = ceph.create({"rbd", "clone", "--rbd_default_clone_format=2", origin, image});
    if (auto removed = ceph.run({"rbd", "snap", "rm", origin}); done) done = removed;
    return done && has_many_ancestors(*source) ? ceph.run({"rbd", "flatten", image}) : done;
  }

  status grow(const volume_pool& pool, const volume_id& id) const override {
    const auto mapped = mapping_of(id);
    if (!mapped) return mapped.error();
    const connection ceph(pool.location);
    return host::grow_file_system(mapped->device(), [&](std::uint64_t bytes) {
      return ceph.run(
          {"rbd", "resize", "--size", std::to_string(bytes) + "B", ceph.path(image_of(id))});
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
