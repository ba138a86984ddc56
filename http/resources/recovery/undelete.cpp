#include "actors/node/node.hpp"
#include "actors/pools/volumes/volume_files.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/recovery/recover_files.hpp"
#include "actors/workflows/revisions/revisions.hpp"
#include "http/reports/calls.hpp"
#include "http/resources/resources.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/intent.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>
#include <map>
#include <set>

/// The routes of `muster undelete`, which restores deleted instances and volumes from their
/// member's trash.
namespace muster::http {

namespace {

using instances::deleted_one;

const char* kind_of(const deleted_one& one) {
  return table_of(one.what.was.row) == table::instance ? "instance" : "volume";
}

/// Returns a text that is equal for all copies of one object in the trash of any member.
std::string identity_of(const deleted_one& one) {
  const auto& head = head_of(one.what.was.row);
  return std::to_string(head.id.value) + "-" + std::to_string(head.created_ms);
}

/// Returns the log index of the object's last change before its files were moved to the trash.
std::uint64_t version_of(const deleted_one& one) {
  return head_of(one.what.was.row).modified.value;
}

/// Removes the older copies that moves have left of an object, and puts the newest deletion first.
void keep_last_copies(std::vector<deleted_one>& all) {
  std::map<std::string, std::uint64_t> last;
  for (const auto& one : all)
    if (auto& version = last[identity_of(one)]; !one.is_left_behind)
      version = std::max(version, version_of(one));
  std::erase_if(all, [&](const deleted_one& one) {
    return !one.is_left_behind && version_of(one) < last[identity_of(one)];
  });
  std::ranges::stable_sort(all, [](const deleted_one& a, const deleted_one& b) {
    return std::pair(a.seconds_ago, version_of(b)) < std::pair(b.seconds_ago, version_of(a));
  });
}

/// Points the disks of a deleted instance at the pool `default`, which has inherited the trash of
/// deleted pools.
void redirect_to_default_pool(const state_view& s, instances::lost_one& deleted) {
  auto* i = std::get_if<instance>(&deleted.was.row);
  if (i == nullptr || deleted.pool != "default") return;
  const auto redirect = [&](string_map& device) {
    const auto pool = value_in(device, "pool");
    const bool is_root = value_in(device, "path") == "/";
    if (pool.empty() || pool == "default" || (!is_root && s.find(table::storage_pool, {}, pool)))
      return false;
    device["pool"] = "default";
    return true;
  };
  auto devices = expand(s, *i).devices;
  for (auto& [name, device] : devices)
    if (redirect(device)) i->devices[name] = device;
  for (auto& snapshot : deleted.was.kept)
    for (auto& [name, device] : std::get<instance_snapshot>(snapshot).was.devices) redirect(device);
}

/// Returns the deleted instances and volumes in this member's trash. Objects that still have a
/// record are left out: they were moved, or their files were replaced. An id alone identifies no
/// object, because ids may have been reused.
std::vector<deleted_one> all_deleted(api& a, const state_view& s) {
  auto all = instances::find_deleted(a.server().data_dir());
  std::set<std::string> uuids;
  std::set<std::pair<object_id, std::uint64_t>> volume_ids;
  for (const auto& v : s.all<volume>()) {
    uuids.insert(v.uuid);
    volume_ids.emplace(v.head.id, v.head.created_ms);
  }
  const auto online = a.work().online();
  const auto has_current_files = [&](const instance& i) {
    return online.contains(i.owner) && i.status != instance_status::error;
  };
  std::erase_if(all, [&](const deleted_one& one) {
    if (one.unreplicated)
      return std::ranges::any_of(s.referring<instance>(by_id(table::instance, one.unreplicated)),
                                 has_current_files);
    const auto* i = std::get_if<instance>(&one.what.was.row);
    if (i) return s.is_referred<instance>(by_uuid(i->uuid));
    const auto& v = std::get<volume>(one.what.was.row);
    return uuids.contains(v.uuid) || volume_ids.contains({v.head.id, v.head.created_ms});
  });
  keep_last_copies(all);
  for (auto& one : all) redirect_to_default_pool(s, one.what);
  return all;
}

/// Returns this member's deleted objects as comma-separated JSON objects.
std::string own_list(api& a) {
  std::string all;
  for (const auto& one : all_deleted(a, *a.server().local_view())) {
    json_writer w;
    w.begin_object().field("name", std::string(name_of(one.what.was.row)));
    w.field("project", one.what.was.in.name).field("type", kind_of(one));
    w.field("member", a.server().name()).field("seconds_ago", one.seconds_ago);
    w.field("left_behind", one.is_left_behind);
    w.field("moved", one.has_moved);
    w.field("identity", identity_of(one)).field("version", version_of(one));
    w.field("snapshots", static_cast<std::uint64_t>(one.what.was.kept.size()));
    all += (all.empty() ? "" : ",") + w.end_object().take();
  }
  return all;
}

/// Lists the instances that wait for a replica to be promoted, as comma-separated JSON objects like
/// those of `own_list`.
std::string kept_list(api& a) {
  std::string all;
  const auto s = a.server().local_view();
  for (const auto& i : s->all<instance>()) {
    if (!awaits_promotion(i)) continue;
    json_writer w;
    w.begin_object().field("name", i.name).field("project", project_name(*s, i.head.project));
    w.field("type", "instance")
        .field("member", s->row<member>({}, {i.owner.value}).value_or(member{}).name)
        .field("replica", true);
    w.field("seconds_ago", (wall_ms() - std::min(wall_ms(), i.head.modified_ms)) / 1000)
        .field("left_behind", false);
    w.field("snapshots",
            std::uint64_t{s->all<instance_snapshot>(project_id{i.head.id.value}).size()});
    all += (all.empty() ? "" : ",") + w.end_object().take();
  }
  return all;
}

/// Lists the trash of all members. With `coverage`, also names the members that did not answer.
response list_deleted(api& a, const request& r) {
  response out;
  out.body = own_list(a);
  if (!r.parameter("own").empty()) return out;
  const auto s = a.server().local_view();
  const auto asked = a.work().others_online(*s);
  const auto lists = a.work().peers().query_each(
      asked, [](const member&) { return reports::list_deleted{}; }, std::chrono::seconds(1));
  const auto append = [&](const std::string& more) {
    out.body += (out.body.empty() || more.empty() ? "" : ",") + more;
  };
  std::set<member_id> answered{a.server().self()};
  for (std::size_t n = 0; n < asked.size(); ++n) {
    if (!lists[n]) continue;
    answered.insert(asked[n].id());
    append(lists[n]->data);
  }
  append(kept_list(a));
  if (r.parameter("coverage").empty()) return sync("[" + out.body + "]");
  std::vector<std::string> silent;
  for (const auto& m : hosting_members(*s))
    if (!answered.contains(m.id())) silent.push_back(m.name);
  json_writer w;
  w.begin_object().key("all").raw("[" + out.body + "]");
  return sync(w.field("silent_members", silent).end_object().take());
}

/// Moves a volume's files back to the trash if they got no record, so that the undelete can be
/// retried.
void return_to_trash(api& a, const deleted_one& one) {
  std::set<std::string> uuids{std::get<volume>(one.what.was.row).uuid};
  for (const auto& row : one.what.was.kept) uuids.insert(std::get<volume_snapshot>(row).uuid);
  // The local view includes this member's own writes.
  const auto now = a.server().local_view();
  for (const auto& v : now->all<volume>())
    if (uuids.contains(v.uuid)) return;
  for (const auto& uuid : uuids)
    warn_on_error(volumes::move_to_trash({a.server().data_dir(), one.what.pool, uuid}),
                  "Failed to return the volume directory " + uuid + " to the trash");
}

status undelete_object(api& a, const request& r, const state_view& s, const deleted_one& one) {
  const auto in = s.by_name<project>({}, one.what.was.in.name);
  const auto name = std::string(name_of(one.what.was.row));
  if (table_of(one.what.was.row) == table::instance) {
    if (in && s.find(table::instance, {in->head.id.value}, name))
      return fail(errc::conflict,
                  "another instance named \"" + name + "\" exists: rename it, and try again");
    return workflows::recover_lost(a.work(), a.for_whom(r), s, one.what);
  }
  if (in && state::find_volume(s, home_of(s, {in->head.id.value}, "storage.volumes"), one.what.pool,
                               a.server().self(), name))
    return fail(errc::conflict,
                "another volume named \"" + name + "\" exists: rename it, and try again");
  const auto back = instances::put_volume_back(one.what, a.server().data_dir());
  MUSTER_TRY(back);
  fault_point("undelete.before_volume_record");
  auto taken = workflows::recover_lost(a.work(), a.for_whom(r), s, *back);
  if (!taken && taken.error().code != errc::unknown_outcome) return_to_trash(a, one);
  return taken;
}

/// Undeletes the volumes that were deleted with the instance, unless their names are taken.
status undelete_dependent_volumes(api& a, const request& r, const state_view& s,
                                  const deleted_one& of, const std::vector<deleted_one>& all) {
  const auto& i = std::get<instance>(of.what.was.row);
  const auto in = s.by_name<project>({}, of.what.was.in.name);
  // In these cases, the undelete of the instance fails.
  if (!workflows::missing_for(s, of.what).empty() ||
      s.find(table::instance, {in->head.id.value}, i.name))
    return ok();
  std::vector<const deleted_one*> wanted;
  for (const auto& one : all) {
    const auto* v = std::get_if<volume>(&one.what.was.row);
    if (v == nullptr || one.is_left_behind || std::ranges::count(i.new_volumes, v->uuid) == 0)
      continue;
    const auto namesake =
        state::find_volume(s, {in->head.id.value}, one.what.pool, a.server().self(), v->name);
    if (!namesake) {
      wanted.push_back(&one);
    } else if (const auto owner = instance_owning(s, *namesake)) {
      return fail(errc::conflict, "another volume named \"" + v->name +
                                      "\" exists, and depends on the instance \"" + owner->name +
                                      "\": unset \"dependent\" on that instance's disk, rename the "
                                      "volume, and try again");
    }
  }
  for (const auto* one : wanted) MUSTER_TRY(undelete_object(a, r, s, *one));
  return ok();
}

/// Returns the dependent disks of a deleted instance that are ordinary disks after its undelete.
std::vector<std::string> released_disks(const state_view& s, const instance& deleted) {
  std::vector<std::string> names;
  for (const auto& now : s.referring<instance>(by_uuid(deleted.uuid)))
    for (const auto& [name, device] : dependent_disks_in(deleted.devices))
      if (!dependent_disks_in(now.devices).contains(name)) names.push_back(name);
  return names;
}

/// Undeletes an instance or volume. For an instance, also undeletes the volumes that were deleted
/// with it, or that a failover or a move has left behind with it on this member.
status undelete_with_volumes(api& a, const request& r, const state_view& s, deleted_one one,
                             const std::vector<deleted_one>& all) {
  auto* i = std::get_if<instance>(&one.what.was.row);
  if (i && !one.is_left_behind) MUSTER_TRY(undelete_dependent_volumes(a, r, s, one, all));
  if (!i || !one.is_left_behind) return undelete_object(a, r, s, one);
  const auto in = s.by_name<project>({}, one.what.was.in.name);
  // Without the project, `undelete_object` reports the error.
  if (!in) return undelete_object(a, r, s, one);
  if (s.find(table::instance, {in->head.id.value}, i->name))
    return fail(errc::conflict,
                "another instance named \"" + i->name + "\" exists: rename it, and try again");
  const auto me = s.row<member>({}, {a.server().self().value});
  if (me && me->state == member_state::returned)
    return fail(errc::busy, me->name +
                                " has just returned to the cluster and does not accept instances "
                                "yet: try again in a minute");
  if (me && me->state != member_state::created)
    return fail(errc::refused,
                me->name +
                    " is evacuated. Return it to service first with: incus cluster restore " +
                    me->name +
                    ". If its instances are on a member that is offline, use: incus query -X POST "
                    "--wait /1.0/cluster/members/" +
                    me->name + R"(/state -d '{"action":"restore","mode":"skip"}')");
  const auto home = project_name(s, home_of(s, {in->head.id.value}, "storage.volumes"));
  for (const auto& v : instances::set_volumes_apart(s, one)) {
    const auto at = std::find_if(all.begin(), all.end(), [&](const deleted_one& other) {
      return other.is_left_behind && table_of(other.what.was.row) == table::volume &&
             other.what.was.in.name == home && other.what.pool == v.pool &&
             name_of(other.what.was.row) == v.name;
    });
    // Without files, the volume is already restored, or never existed.
    if (at != all.end()) {
      MUSTER_TRY(undelete_object(a, r, s, *at));
    } else if (const auto lost = one.unreplicated ? instances::find_unconfirmed_volume(
                                                        s, a.server().data_dir(), one, v)
                                                  : std::nullopt) {
      MUSTER_TRY(workflows::recover_lost(a.work(), a.for_whom(r), s, *lost));
    }
  }
  return undelete_object(a, r, s, one);
}

/// Asks the other members for their trash, and returns the names of those that do not answer.
/// @errors errc::conflict if a member has later files of the object
result<std::vector<std::string>> ask_for_later_copies(api& a, const state_view& s,
                                                      const deleted_one& one) {
  // Files that a failover left behind are restored as a separate object, which has no later files.
  if (one.is_left_behind) return std::vector<std::string>{};
  const auto asked = a.work().others_online(s);
  const auto lists = a.work().peers().query_each(
      asked, [](const member&) { return reports::list_deleted{}; }, std::chrono::seconds(2));
  std::set<member_id> answered{a.server().self()};
  for (std::size_t n = 0; n < asked.size(); ++n) {
    const auto parsed = json_object::parse("{\"all\":[" + (lists[n] ? lists[n]->data : "") + "]}",
                                           limits::answer_bytes_max);
    const auto listed = parsed ? parsed->objects("all") : std::nullopt;
    if (!lists[n] || !listed) continue;
    answered.insert(asked[n].id());
    for (const auto& other : *listed)
      if (!other.flag("left_behind") && other.text("identity") == identity_of(one) &&
          static_cast<std::uint64_t>(other.number("version")) > version_of(one))
        return fail(errc::conflict, "The cluster member \"" + asked[n].name +
                                        "\" has later files of \"" + other.text("name") +
                                        "\": run muster undelete again");
  }
  std::vector<std::string> silent;
  for (const auto& m : s.all<member>())
    if (!answered.contains(m.id())) silent.push_back(m.name);
  return silent;
}

response undelete(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto name = body->text("name");
  const auto project = body->text("project", default_project);
  const auto type = body->text("type");
  const auto at = body->text("member", a.server().name());
  if (auto good = body->good(); !good) return error(good.error());
  const auto m = a.server().local_view()->by_name<member>({}, at);
  if (!m) return error(404, "Cluster member not found");
  if (m->id() != a.server().self()) return a.forward(r, *m, std::chrono::minutes(2));
  const auto alone = workflows::begin_recovery();
  if (!alone) return error(alone.error());
  const auto now = a.server().read(node::freshness::strict);
  if (!now) return error(now.error());
  const auto all = all_deleted(a, *now->state);
  for (const auto& one : all) {
    if (name_of(one.what.was.row) != name || one.what.was.in.name != project) continue;
    if (!type.empty() && type != kind_of(one)) continue;
    const auto silent = ask_for_later_copies(a, *now->state, one);
    if (!silent) return error(silent.error());
    if (one.has_moved && !silent->empty())
      return error(503,
                   "Only the files from before a move of \"" + name +
                       "\" were found. Its last files may be on the cluster member \"" +
                       silent->front() +
                       "\", which does not answer: start or remove that member, and try again");
    const auto back = undelete_with_volumes(a, r, *now->state, one, all);
    if (!back) return error(back.error());
    const auto* i = std::get_if<instance>(&one.what.was.row);
    json_writer w;
    w.begin_object().field("silent_members", *silent);
    if (i) w.field("released_disks", released_disks(*a.server().local_view(), *i));
    w.field("former_replica", i && workflows::application_managing(*now->state, *i));
    return sync(w.end_object().take());
  }
  return error(404,
               "No instance or volume named \"" + name + "\" was recently deleted on this member");
}

}  // namespace

void add_undelete_routes(router& routes, api& a) {
  a.calls().on<reports::list_deleted>(
      [&a](const rpc::incoming&, const reports::list_deleted&) { return rpc::bulk{own_list(a)}; });
  routes.add("GET", "/internal/deleted",
             [&a](const request& r, const captures&) { return list_deleted(a, r); });
  routes.add("POST", "/internal/deleted",
             [&a](const request& r, const captures&) { return undelete(a, r); });
}

}  // namespace muster::http
