#include "http/resources/instances/dependent_volumes.hpp"

#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/volumes/stable_copy.hpp"
#include "http/config/volume_keys.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/row_scopes.hpp"

namespace muster::http {

namespace {

bool has_dependent_disk(const instance& i, const std::string& name) {
  return i.devices.contains(name) && is_dependent_disk(i.devices.at(name));
}

}  // namespace

status new_dependent_volumes::add(const state_view& s, instance& i, const std::string& device,
                                  planned next) {
  const auto& disk = disks_.insert(i.devices.extract(device)).position->second;
  const auto hint = ": use --device " + device;
  const auto pool = s.by_name<storage_pool>({}, value_in(disk, "pool"));
  if (!pool || pool->across.is_pending)
    return fail(errc::not_found, "Storage pool " + in_quotes(value_in(disk, "pool")) +
                                     " not found" + hint + ",pool=POOL");
  if (home_of(s, i.head.project, "storage.volumes") != i.head.project)
    return fail(errc::bad_request, "The dependent disk " + in_quotes(device) +
                                       " needs a project with features.storage.volumes");
  auto& v = next.row;
  v.head = {};
  v.head.project = i.head.project;
  v.name = volume_in(value_in(disk, "source"));
  v.uuid = node::make_uuid({0});
  v.pool = pool->head.id;
  v.owner = i.owner;
  drop_foreign_keys(pool->driver, v.config);
  if (state::find_volume(s, v.head.project, pool->name, v.owner, v.name))
    return fail(errc::conflict, "Cannot create the dependent volume " + in_quotes(v.name) +
                                    ", because that name is taken" + hint + ",source=NAME");
  for (auto& one : next.snapshots) {
    one.head = head_of_copy(one);
    one.home = v.head.project;
    one.uuid = node::make_uuid({0});
  }
  auto good = state::check_texts(v, true);
  if (good) good = state::check_restrictions(s, nullptr, v);
  all_.push_back(std::move(next));
  return good;
}

status new_dependent_volumes::plan_copies(api& a, const request& r, const state_view& s,
                                          const workflows::copy_source& from, instance& i) {
  auto source = from.of;
  if (from.at) source.devices = from.at->was.devices;
  for (const auto& [device, v] : volumes_of_dependent_disks(s, source)) {
    if (!has_dependent_disk(i, device)) continue;
    planned next{v.row, {}, {}};
    replace_kept_map(next.row.config, from.of.uuid, i.uuid);
    std::vector<std::string> uuids{v.row.uuid};
    if (from.at) {
      const auto at = s.by_name<volume_snapshot>(within(v.row), from.at->name);
      if (!at)
        return fail(errc::not_found, "The dependent volume " + in_quotes(v.row.name) +
                                         " has no snapshot " + in_quotes(from.at->name));
      uuids = {at->uuid};
    }
    for (const auto& one : from.kept)
      if (const auto own = s.by_name<volume_snapshot>(within(v.row), one.name)) {
        uuids.push_back(own->uuid);
        next.snapshots.push_back(*own);
      }
    next.fill = [&ctx = a.work(), by = a.for_whom(r), of = v, uuids](
                    const volumes::places& to, const std::string& cluster) -> status {
      const auto stable = workflows::stable_copy::take(ctx, by, of.row);
      MUSTER_TRY(stable);
      auto files = workflows::places_of(ctx, of.pool, uuids);
      if (uuids.front() == of.row.uuid) files.front() = (*stable)->files();
      return volumes::copy(files, to, cluster);
    };
    MUSTER_TRY(add(s, i, device, std::move(next)));
  }
  return ok();
}

status new_dependent_volumes::plan_imports(const state_view& s, const json_object& config,
                                           const std::string& file, instance& i) {
  const auto saved = config.object(config.has("instance") ? "instance" : "container");
  const auto entries = config.objects("dependent_volumes").value_or(std::vector<json_object>{});
  for (const auto& disk : dependent_disks_in(saved.devices("devices").value_or(device_map{}))) {
    if (!has_dependent_disk(i, disk.first)) continue;
    const auto entry = std::ranges::find_if(entries, [&](const json_object& one) {
      return one.object("pool").text("name") == value_in(disk.second, "pool") &&
             one.object("volume").text("name") == volume_in(value_in(disk.second, "source"));
    });
    if (entry == entries.end())
      return fail(errc::bad_request,
                  "The backup lacks the volume of a dependent disk: to attach an existing volume, "
                  "use --device " +
                      disk.first + ",dependent=false");
    auto v = read_volume(entry->object("volume"), "custom");
    auto snapshots = v ? read_backed_up_snapshots(*entry, *v) : v.error();
    MUSTER_TRY(snapshots);
    replace_kept_map(v->config, saved.object("config").text("volatile.uuid"), i.uuid);
    const auto fill = [file, names = names_in_backup("backup/" + disk.first, *snapshots),
                       is_block = !v->content.empty()](const volumes::places& to,
                                                       const std::string& cluster) {
      return workflows::unpack_volume(file, names, is_block, to, cluster);
    };
    MUSTER_TRY(add(s, i, disk.first, {*v, *std::move(snapshots), fill}));
  }
  return ok();
}

void new_dependent_volumes::redirect(device_map& devices) const {
  for (auto& [name, device] : devices) {
    const auto now = disks_.find(name);
    if (now == disks_.end() || !is_dependent_disk(device)) continue;
    for (const char* key : {"pool", "source"}) device[key] = value_in(now->second, key);
  }
}

status new_dependent_volumes::create(
    const workflows::context& ctx, const workflows::caller& by, instance i,
    const std::function<status(const instance&)>& create_instance) const {
  if (const auto existing = volumes_of_dependent_disks(*ctx.server().local_view(), i);
      !existing.empty())
    return fail(errc::bad_request, "Cannot attach the existing volume of the disk " +
                                       in_quotes(existing.begin()->first) +
                                       " as dependent: add the disk after the instance is created");
  auto done = [&]() -> status {
    for (const auto& one : all_)
      MUSTER_TRY(workflows::create_volume_from_files(ctx, by, one.row, one.snapshots, one.fill));
    const auto validated = i;
    i.devices.insert(disks_.begin(), disks_.end());
    if (!all_.empty()) MUSTER_TRY(check_instance(*ctx.server().local_view(), &validated, i));
    for (const auto& one : all_) state::add_new_volume(*ctx.server().local_view(), i, one.row);
    return create_instance(i);
  }();
  if (done || done.error().code == errc::unknown_outcome) return done;
  const auto s = ctx.server().local_view();
  for (const auto& one : all_)
    if (const auto v = state::find_volume(*s, i.head.project, state::pool_name(*s, one.row),
                                          i.owner, one.row.name);
        v && v->uuid == one.row.uuid)
      ignore_error(workflows::delete_volume(ctx, by.for_rollback(), *v),
                   "the deletion must be refused if the instance exists, and the caller gets the "
                   "first error");
  return done;
}

instance without_dependent_disks(instance i) {
  std::erase_if(i.devices, [](const auto& device) { return is_dependent_disk(device.second); });
  return i;
}

void describe_dependent_volumes(json_writer& w, const state_view& s, const instance& i,
                                bool with_snapshots) {
  if (const auto all = dependent_volumes_of(s, i); !all.empty()) {
    w.key("dependent_volumes").begin_array();
    for (const auto& [device, v] : all) w.raw(volume_json::backup_config(s, v.row, with_snapshots));
    w.end_array();
  }
}

std::vector<workflows::packed_volume> plan_dependent_backups(api& a, const state_view& s,
                                                             const instance& i,
                                                             bool with_snapshots) {
  std::vector<workflows::packed_volume> dependents;
  for (const auto& [device, v] : dependent_volumes_of(s, i))
    dependents.push_back(plan_volume_backup(a, s, v.row, with_snapshots, "backup/" + device));
  return dependents;
}

}  // namespace muster::http
