#include "actors/workflows/instances/moves.hpp"

#include "actors/node/node.hpp"
#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/state/live_pool_moves.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/workflows/instances/live_moves.hpp"
#include "actors/workflows/instances/remakes.hpp"
#include "actors/workflows/instances/shared_moves.hpp"
#include "http/resources/instances/creation.hpp"
#include "http/resources/instances/dependent_volumes.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/moves.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/migration/migration.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/move_state.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"

/// `incus move`: to another member, pool or project, with another name or configuration.
namespace muster::http {

namespace {

/// Which group it was asked for, and why it is there.
string_map choice_in(const instance& chosen) {
  string_map all;
  for (const char* name : {workflows::group_key, workflows::choice_key})
    all[name] = value_in(chosen.config, name);
  return all;
}

/// What the request changes of it, but for the member.
result<instance> read_moved(api& a, const request& r, const state_view& s, const instance& i,
                            const json_object& body) {
  auto next = i;
  if (const auto name = body.text("project"); !name.empty()) {
    const auto in = visible_project(a, r, s, name);
    if (!in) return in.error();
    next.head.project = *in;
  }
  if (const auto name = body.text("name"); !name.empty()) next.name = name;
  for (const auto& [key, value] : body.map("config").value_or(string_map{}))
    if (!key.starts_with("volatile.")) {
      next.config[key] = value;
      if (value.empty()) next.config.erase(key);
    }
  for (auto& [name, device] : body.devices("devices").value_or(device_map{}))
    next.devices[name] = device;
  if (auto profiles = body.list("profiles")) next.profiles = *profiles;
  if (const auto pool = body.text("pool"); !pool.empty()) {
    if (pool == instances::pool_of(a.server().data_dir(), i.head.id))
      return fail(errc::bad_request, "Requested storage pool is the same as current pool");
    const bool has_own_root = !workflows::root_disk_of(next.devices).first.empty();
    auto [name, device] =
        workflows::root_disk_of(has_own_root ? next.devices : expand(s, i).devices);
    device["pool"] = pool;
    next.devices[name] = device;
  } else {
    workflows::keep_root_disk(s, i, next);
  }
  if (auto good = body.good(); !good) return good.error();
  if (dependent_disks_in(next.devices) != dependent_disks_in(i.devices))
    return fail(errc::bad_request,
                "A move cannot change dependent disks: use incus copy with --device, then delete "
                "the original");
  const auto there = s.find(table::instance, next.head.project, next.name);
  if (there && *there != i.head.id)
    return fail(errc::conflict, "Name \"" + next.name + "\" already in use");
  // Dependent volumes are not in the target project yet; the state machine checks them.
  if (auto good = check_instance(s, &i, without_dependent_disks(next)); !good) return good.error();
  if (auto has = workflows::check_pool_on(s, next, i.owner); !has) return has.error();
  const object before = i;
  const bool stays = next.head.project == i.head.project;
  if (auto may = state::check_restrictions(s, stays ? &before : nullptr, next); !may)
    return may.error();
  return next;
}

/// Checks, before the project changes, that the dependent volumes can follow to the other member.
status check_dependent_volumes_move(const state_view& s, const instance& i, const instance& next,
                                    const member& to) {
  if (next.head.project == i.head.project || has_shared_root(s, i)) return ok();
  const bool is_live = i.wanted == power::running && workflows::wants_live_move(s, i);
  for (auto& [device, v] : dependent_volumes_of(s, i)) {
    v.row.head.project = next.head.project;
    const auto why =
        has_volume_with_same_name(s, v.row, to.id())
            ? "the target project has a volume of that name there"
            : volume_move_obstacle(v, is_live ? v.pool : root_pool_of(expand(s, next).devices));
    if (!why.empty())
      return fail(errc::bad_request, "Cannot move the dependent volume \"" + v.row.name + "\" to " +
                                         to.name + ": " + why);
  }
  return ok();
}

/// Returns the pool that a move takes the root disk to; empty if the pool stays the same.
std::string changed_root_pool(const state_view& s, const instance& i, const instance& next) {
  const auto pool = root_pool_of(expand(s, next).devices);
  return pool == root_pool_of(expand(s, i).devices) ? "" : pool;
}

/// Checks that a VM can keep running while its project or pool changes.
status check_live_change(const state_view& s, const instance& i, const instance& next) {
  if (s.only<cluster>().value_or(cluster{}).level < levels::sixth)
    return fail(errc::unavailable,
                "A running VM cannot change its project or pool until all members are upgraded");
  if (is_shared_pool(s, changed_root_pool(s, i, next)))
    return fail(errc::bad_request, "A running VM cannot move into a shared pool: stop it first");
  if (home_of(s, i.head.project, "storage.volumes") !=
          home_of(s, next.head.project, "storage.volumes") &&
      !volumes_of(s, without_dependent_disks(i)).empty())
    return fail(errc::bad_request,
                "The VM uses volumes that stay in its current project: detach them first");
  if (!workflows::wants_live_move(s, next))
    return fail(
        errc::bad_request,
        "The VM has no migration.stateful in the target project: set the key on the instance");
  return ok();
}

/// Checks the changes that come with the move of a running instance. Only the project may change,
/// and in a live migration the pool.
status check_running_change(const state_view& s, const instance& i, const instance& next,
                            bool has_target, bool drops_snapshots) {
  const bool is_live = workflows::wants_live_move(s, i);
  auto expected = i;
  expected.config[move_pool_key] = is_live ? changed_root_pool(s, i, next) : "";
  expected = state::with_pool_after_move(s, expected);
  if ((next.head.project == i.head.project && expected.devices == i.devices) || drops_snapshots ||
      std::tie(next.name, next.config, next.profiles) != std::tie(i.name, i.config, i.profiles))
    return fail(errc::bad_request,
                "Only the cluster member can be changed while the instance runs: stop it first");
  if (!has_target)
    return fail(
        errc::bad_request,
        std::string(next.head.project == i.head.project ? "Live storage pool" : "Live project") +
            " changes require the instance be moved to another cluster member: add --target, or "
            "stop the instance first");
  auto in_project = i;
  in_project.head.project = next.head.project;
  if (next.devices != expected.devices || expand(s, in_project).devices != expand(s, i).devices)
    return fail(errc::bad_request,
                "The instance gets other devices in the target project, which a live migration "
                "can't apply: stop it first");
  return is_live ? check_live_change(s, i, next) : ok();
}

}  // namespace

response move_instance_from(api& a, const request& r, const state_view& s, const instance& i,
                            const json_object& body) {
  const bool stays = !r.parameter("target").empty() || !body.text("pool").empty() ||
                     !body.text("project").empty() || !body.text("name").empty();
  if (!body.object("target").names().empty() || !stays) return send_instance(a, r, s, i, body);
  const bool runs = i.wanted != power::stopped || a.drivers().processes->pid_of(i.head.id) != 0;
  if (runs && !body.flag("live") && !body.flag("refresh"))
    return error(400, "Instance must be stopped to be moved statelessly");
  const auto check_way = [&] {
    return workflows::wants_live_move(s, i) ? workflows::check_live_move(a.work(), i)
                                            : replicas::check_can_sync(a.work(), i);
  };
  if (const auto may = runs ? check_way() : ok(); !may)
    return error(400, "The instance cannot be moved while it runs, as " + may.error().detail +
                          ": stop it first");
  const auto next = read_moved(a, r, s, i, body);
  if (!next) return error(next.error());
  const auto changes = workflows::remake_for(a.work(), s, i, *next, !body.text("pool").empty(),
                                             body.flag("instance_only"));
  const bool has_target = !r.parameter("target").empty();
  if (!has_target && !changes) return error(400, "No target cluster member was specified");
  if (runs && changes)
    if (auto may = check_running_change(s, i, *next, has_target, body.flag("instance_only")); !may)
      return error(may.error());
  auto chosen = next->head.project == i.head.project ? *next : without_dependent_disks(*next);
  const auto by = a.for_whom(r);
  std::optional<member> to;
  const auto here = s.row<member>({}, {i.owner.value}).value_or(member{});
  if (has_target || (next->head.project != i.head.project && !workflows::may_use(s, *next, here))) {
    auto asked = requested_placement(a, r);
    asked.reason = "relocation";
    auto found = workflows::choose_member(a.work(), by, s, chosen, asked);
    if (!found) return error(found.error());
    to = *std::move(found);
    if (!a.online().contains(to->id())) return error(400, "Target cluster member is offline");
    if (auto may = workflows::check_move(s, chosen, *to, true); !may) return error(may.error());
    if (auto may = check_dependent_volumes_move(s, i, *next, *to); !may) return error(may.error());
    if (!runs &&
        !s.all<backup>(project_id{i.head.id.value}).empty())  // Incus's clients rely on this
      return error(400, "Instances with backups cannot be moved");
  }
  return begin_instance_operation(
      a, s, i, "Migrating instance", "", "",
      [&a, by, i, changes, to, runs, notes = choice_in(chosen),
       pool = changed_root_pool(s, i, *next),
       project = changes ? next->head.project : project_id{}] {
        if (runs)
          return workflows::relocate_or_stay(a.work(), by, i, *to,
                                             workflows::start_after_move::at_once,
                                             {.is_live_only = true,
                                              .is_aimed_by_user = true,
                                              .new_project = project,
                                              .new_pool = pool});
        return workflows::remake_and_move(a.work(), by, i, changes, to, notes);
      });
}

response move_from_offline_member(api& a, const request& r, const state_view& s,
                                  const instance& i) {
  const auto body = json_object::parse(r.body);
  auto next = body ? read_moved(a, r, s, i, *body) : body.error();
  if (!next) return error(next.error());
  if (body->flag("instance_only") ||
      std::tie(next->name, next->head.project, next->config, next->devices, next->profiles) !=
          std::tie(i.name, i.head.project, i.config, i.devices, i.profiles))
    return error(
        400,
        "The instance's cluster member is offline: first move the instance without other changes");
  auto asked = requested_placement(a, r);
  asked.reason = "relocation";
  const auto by = a.for_whom(r);
  const auto to = workflows::choose_member(a.work(), by, s, *next, asked);
  if (!to) return error(to.error());
  if (!a.online().contains(to->id())) return error(400, "Target cluster member is offline");
  const auto notes = config_changes(next_move_step(i, move_event::completed), choice_in(*next));
  return begin_instance_operation(
      a, s, i, "Migrating instance", "", "", [&a, by, i, to = *to, notes] {
        const auto moved = workflows::take_from_offline_member(a.work(), by, i, to);
        return moved ? workflows::edit_config(a.work(), by, key_of(i), notes) : moved;
      });
}

}  // namespace muster::http
