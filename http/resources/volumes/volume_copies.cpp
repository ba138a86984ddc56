#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/older_snapshots.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/volumes/shared_handover.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "actors/workflows/volumes/volume_transfers.hpp"
#include "http/config/volume_keys.hpp"
#include "http/resources/instances/backups.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/instances/snapshots_json.hpp"
#include "http/resources/migration/migration.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/shared_pools.hpp"

/// Custom volumes that are copied, refreshed or moved: to other names, projects, pools and members.
/// Their files are there first; then one entry says whose they are.
namespace muster::http {

namespace {

std::string renewed(workflows::volume_transfer& j, const std::string& uuid) {
  j.old_uuids.push_back(uuid);
  j.new_uuids.push_back(node::make_uuid({0}));
  return j.new_uuids.back();
}

result<volume> only_one(std::vector<volume> all, const state_view& s, const std::string& location) {
  if (!location.empty()) {
    const auto m = s.by_name<member>({}, location);
    if (!m) return fail(errc::not_found, "Cluster member not found");
    std::erase_if(all, [&](const volume& v) { return v.owner != m->id(); });
  }
  if (all.empty()) return fail(errc::not_found, "Storage volume not found");
  if (all.size() == 1) return std::move(all.front());
  return fail(errc::bad_request,
              "Storage volume found on more than one cluster member. Please target a specific "
              "member");
}

/// Whoever asks must see the project that a request names.
result<project_id> home_in(api& a, const request& r, const state_view& s, const std::string& name) {
  if (name.empty()) return api::project_of(s, r, "storage.volumes");
  const auto in = visible_project(a, r, s, name);
  return in ? result<project_id>(home_of(s, *in, "storage.volumes")) : in.error();
}

result<member> member_asked(const state_view& s, const std::string& name, member_id otherwise) {
  auto m = name.empty() ? s.row<member>({}, {otherwise.value}) : s.by_name<member>({}, name);
  if (!m) return fail(errc::not_found, "Cluster member not found");
  return *std::move(m);
}

std::optional<response> passed_on(api& a, const request& r, const state_view& s, const volume& v) {
  if (v.owner == a.server().self()) return std::nullopt;
  const auto owner = s.row<member>({}, {v.owner.value});
  return owner ? a.forward(r, *owner)
               : error(503,
                       "the cluster member that hosts the volume is not known to this member yet");
}

/// Its snapshots come along, under new uuids.
void add_snapshots(const state_view& s, workflows::volume_transfer& j, project_id home,
                   bool are_new, const std::set<std::string>& excluded = {}) {
  j.what.replaces_kept = true;
  for (auto one : s.all<volume_snapshot>(within(j.of))) {
    if (excluded.contains(one.name)) continue;
    one.uuid = renewed(j, one.uuid);
    one.home = home;
    if (are_new) one.head = head_of_copy(one);
    j.what.kept.emplace_back(std::move(one));
  }
}

/// What the copy is to be; `is_refresh`: its record is there and stays.
status plan_copy(const state_view& s, const json_object& body, const std::string& snapshot,
                 volume next, const std::optional<volume>& there, workflows::volume_transfer& j) {
  auto files = j.of.uuid;
  if (!snapshot.empty()) {
    const auto at = s.by_name<volume_snapshot>(within(j.of), snapshot);
    if (!at) return fail(errc::not_found, "Storage volume snapshot not found");
    files = at->uuid;
    j.is_at_rest = true;
    if (!body.has("config")) next.config = at->config;
  } else if (!body.has("config")) {
    next.config = j.of.config;
  }
  const bool with_snapshots = snapshot.empty() && !body.object("source").flag("volume_only");
  next.content = j.of.content;
  if (there && next.content == "iso")
    return fail(errc::bad_request, "ISO volumes never change: there is nothing to refresh");
  if (there && there->content != j.of.content)
    return fail(errc::bad_request,
                "Cannot refresh storage volume \"" + there->name + "\" from \"" + j.of.name +
                    "\": their content types differ. Copy the volume under another name");
  if (there) {
    next = *there;
    j.replaced.push_back(there->uuid);
    if (with_snapshots)
      for (const auto& one : s.all<volume_snapshot>(within(*there))) j.replaced.push_back(one.uuid);
  }
  next.uuid = renewed(j, files);
  const row_key key{table::volume, next.head.project, there ? there->head.id : object_id{}};
  j.what = {key, there ? there->head.modified : log_index{}, next};
  std::set<std::string> excluded;
  if (there && body.object("source").flag("refresh_exclude_older"))
    excluded = workflows::older_missing_snapshots(s.all<volume_snapshot>(within(j.of)),
                                                  s.all<volume_snapshot>(within(*there)));
  if (with_snapshots) add_snapshots(s, j, next.head.project, true, excluded);
  if (there) return ok();
  return state::check_restrictions(s, nullptr, next);
}

/// The volume that a request copies. @errors errc::not_found, errc::bad_request
result<volume> source_of_copy(api& a, const request& r, const state_view& s,
                              const json_object& source) {
  const auto home = home_in(a, r, s, source.text("project"));
  if (!home) return home.error();
  const auto path = source.text("name");
  return only_one(state::volumes_named(s, *home, source.text("pool", r.found.at("pool")),
                                       path.substr(0, path.find('/'))),
                  s, source.text("location"));
}

/// The pool that a volume goes to.
result<storage_pool> pool_asked(const state_view& s, const std::string& name) {
  auto pool = s.by_name<storage_pool>({}, name);
  if (!pool || pool->across.is_pending) return fail(errc::not_found, "Storage pool not found");
  return *std::move(pool);
}

/// @param next the copy, without its place
result<workflows::volume_transfer> plan_copying(api& a, const request& r, const state_view& s,
                                                const json_object& body, volume next) {
  const auto source = body.object("source");
  const auto from = source_of_copy(a, r, s, source);
  if (!from) return from.error();
  workflows::volume_transfer j;
  j.to_pool = r.found.at("pool");
  j.from_pool = source.text("pool", j.to_pool);
  j.of = *from;
  // Without a target, a refresh goes to the only copy, on whichever member it is.
  const auto copies =
      state::volumes_named(s, api::project_of(s, r, "storage.volumes"), j.to_pool, next.name);
  const auto to = member_asked(
      s, r.parameter("target"),
      source.flag("refresh") && copies.size() == 1 ? copies.front().owner : from->owner);
  if (!to) return to.error();
  j.to = *to;
  const auto pool = pool_asked(s, j.to_pool);
  if (!pool) return pool.error();
  next.head.project = api::project_of(s, r, "storage.volumes");
  next.pool = pool->head.id;
  next.owner = to->id();
  const auto path = source.text("name");
  const auto snapshot = path.substr(std::min(path.find('/'), path.size() - 1) + 1);
  const auto copied = s.by_name<volume_snapshot>(within(*from), snapshot);
  if (auto good =
          check_driver_keys(pool->driver, next.config, copied ? copied->config : from->config);
      !good)
    return good.error();
  const auto there = state::find_volume(s, next.head.project, j.to_pool, to->id(), next.name);
  if (!there && is_shared_driver(pool->driver) &&
      !state::volumes_named(s, next.head.project, j.to_pool, next.name).empty())
    return fail(errc::conflict,
                "Volume by that name already exists in this shared pool. To use it on another "
                "member, attach it to an instance there");
  if (there && !source.flag("refresh"))
    return fail(errc::conflict, "Volume by that name already exists");
  if (there && there->head.id == from->head.id)
    return fail(errc::bad_request, "A volume cannot be refreshed from itself");

  if (auto planned = plan_copy(s, body, snapshot, next, there, j); !planned) return planned.error();
  drop_foreign_keys(pool->driver, std::get<volume>(j.what.value).config);
  return j;
}

/// The volume that a request moves.
result<volume> source_of_move(const request& r, const state_view& s, const json_object& body) {
  const auto location = body.object("source").text("location");
  if (location.empty() || r.found.at("type") != "custom") return volume_asked(s, r);
  return only_one(state::volumes_named(s, api::project_of(s, r, "storage.volumes"),
                                       r.found.at("pool"), r.found.at("name")),
                  s, location);
}

/// Returns whether a move changes only the member of a volume whose storage all members share.
bool is_handover(const state_view& s, const workflows::volume_transfer& j) {
  const auto& next = std::get<volume>(j.what.value);
  return can_be_handed_over(s, j.of) && next.owner != j.of.owner && next.pool == j.of.pool &&
         next.name == j.of.name && next.head.project == j.of.head.project;
}

result<workflows::volume_transfer> plan_moving(api& a, const request& r, const state_view& s,
                                               const json_object& body) {
  const auto v = source_of_move(r, s, body);
  if (!v) return v.error();
  const auto project = body.text("project");
  const auto home = home_in(a, r, s, project);
  if (!home) return home.error();
  if (!project.empty() && project_name(s, *home) != project)
    return fail(errc::bad_request, "Target project does not have features.storage.volumes enabled");
  const bool goes_to_other = !body.object("source").text("location").empty();
  const auto to = member_asked(s, goes_to_other ? r.parameter("target") : "", v->owner);
  if (!to) return to.error();
  workflows::volume_transfer j{
      *v, false, r.found.at("pool"), *to, body.text("pool", r.found.at("pool")), {}, {}};
  const auto pool = pool_asked(s, j.to_pool);
  if (!pool) return pool.error();
  auto next = *v;
  next.name = body.text("name", v->name);
  next.pool = pool->head.id;
  next.owner = to->id();
  next.head.project = *home;
  drop_foreign_keys(pool->driver, next.config);
  if (auto good = body.good(); !good) return good.error();
  const bool files_stay = next.pool == v->pool && next.owner == v->owner;
  j.is_move = true;
  if (!files_stay) next.uuid = renewed(j, v->uuid);
  j.what = {key_of(*v), v->head.modified, next};
  if (!files_stay && !is_handover(s, j) &&
      !workflows::backups_in(workflows::backups_of(a.work(), s, *v)).empty())
    return fail(errc::bad_request, "Storage volumes with backups cannot be moved");
  if (!files_stay) add_snapshots(s, j, *home, false);
  return j;
}

response begin_handover(api& a, const request& r, const state_view& s, const volume& v,
                        member_id to) {
  if (auto may = workflows::check_may_target(s, a.for_whom(r), api::project_of(s, r, "")); !may)
    return error(may.error());
  auto o = a.new_operation("Moving storage volume", project_name(s, v.head.project));
  o.resources["storage_volumes"] = {state::path_of(s, v)};
  return a.start_operation(std::move(o),
                           [&a, by = a.for_whom(r), v, to](node::operations::handle&) {
                             return workflows::hand_over_volume(a.work(), by, key_of(v), to);
                           });
}

}  // namespace

response copy_volume(api& a, const request& r, const json_object& body, const std::string& type) {
  const auto next = read_volume(body, type.empty() ? body.text("type") : type);
  if (!next) return error(next.error());
  const auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto from = source_of_copy(a, r, s, body.object("source"));
  if (!from) return error(from.error());
  if (auto there = passed_on(a, r, s, *from)) return *std::move(there);
  return api::begun(
      workflows::begin_volume_transfer(a.work(), a.for_whom(r), s, "Copying storage volume",
                                       [&a, r, body, next = *next](const state_view& now) {
                                         return plan_copying(a, r, now, body, next);
                                       }));
}

response move_volume(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto v = source_of_move(r, s, *body);
  if (!v) return error(v.error());
  const auto j = plan_moving(a, r, s, *body);
  if (j && is_handover(s, *j)) return begin_handover(a, r, s, *v, j->to.id());
  if (auto there = passed_on(a, r, s, *v)) return *std::move(there);
  if (body->flag("migration") && body->object("source").text("location").empty())
    return send_volume(a, r, s, *v, *body);
  if (!j) return error(j.error());
  const auto& next = std::get<volume>(j->what.value);
  if (next.pool == v->pool && next.owner == v->owner && next.head.project == v->head.project) {
    if (state::users_of_volume(s, *v).empty())
      if (auto closed = workflows::check_closed(a.work(), *v); !closed)
        return error(closed.error());
    auto done = a.submit(r, rename_object{key_of(*v), next.name});
    workflows::update_backup_links(a.work());
    return done ? created("/1.0/storage-pools/" + percent_encode(j->to_pool) + "/volumes/custom/" +
                          percent_encode(next.name))
                : error(done.error());
  }
  return api::begun(workflows::begin_volume_transfer(
      a.work(), a.for_whom(r), s, "Moving storage volume",
      [&a, r, body = *body](const state_view& now) { return plan_moving(a, r, now, body); }));
}

}  // namespace muster::http
