#include "actors/workflows/projects/emptying.hpp"

#include "actors/state/lifecycle.hpp"
#include "actors/state/networks/zones.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/images/image_copies.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// Checks that everything in the project can be deleted, so that nothing is deleted if some object
/// would remain.
status may_empty(const context& ctx, const state_view& s, const project& p) {
  const project_id within{p.head.id.value};
  const auto online = ctx.online();
  const auto check_owner = [&](const std::string& what, member_id owner) -> status {
    const auto m = s.row<member>({}, {owner.value});
    if (!m || online.contains(owner)) return ok();
    return fail(errc::unavailable, "Nothing was deleted: cluster member \"" + m->name +
                                       "\", which has " + what + ", is offline");
  };
  for (const auto& zone : s.all<network_zone>(within))
    for (const auto& n : state::networks_in(s, zone))
      if (n.head.project != within)
        return fail(errc::bad_request,
                    "Nothing was deleted: a network outside the project uses its zone \"" +
                        zone.name + "\". Remove the zone from that network's dns.zone.* keys");
  for (const auto& i : s.all<instance>(within)) {
    if (!check_protection(s, i))
      return fail(errc::bad_request, "Nothing was deleted: instance \"" + i.name +
                                         "\" is protected by security.protection.delete");
    MUSTER_TRY(check_owner("instance \"" + i.name + "\"", i.owner));
  }
  for (const auto& v : s.all<volume>(within))
    MUSTER_TRY(check_owner("volume \"" + v.name + "\"", v.owner));
  // Members of an earlier version do not support the request.
  if (!online.empty() && online != std::set<member_id>{ctx.server().self()} &&
      !supports(s, feature::forced_project_deletion))
    return fail(errc::unavailable,
                "Nothing was deleted: members run different versions. Upgrade them all first, or "
                "delete the contents of the project one by one");
  return ok();
}

using object_deleter = status (*)(const context&, const caller&, const row_key&);

/// Deletes an instance or volume on the member that has its files, and retries on the new owner if
/// the object has moved.
/// @param owner_now returns the object's current owner, or nothing if the object is deleted
status delete_on_owner(
    const context& ctx, const caller& by, const row_key& key, object_deleter here,
    const std::function<std::optional<member_id>(const state_view&)>& owner_now) {
  constexpr int attempts_max = 5;
  for (int attempt = 1;; ++attempt) {
    const auto now = ctx.server().read(node::freshness::strict);
    MUSTER_TRY(now);
    const auto owner = owner_now(*now->state);
    if (!owner) return ok();
    const auto at = now->state->row<member>({}, {owner->value});
    if (!at)
      return fail(errc::refused,
                  "the cluster member that hosts the object is not known to this member yet");
    const auto done =
        *owner == ctx.server().self() ? here(ctx, by, key)
        : key.where == table::instance
            ? ctx.peers().call(by, *at, calls::force_delete_instance{{key.project, key.id}})
            : ctx.peers().call(by, *at, calls::force_delete_volume{{key.project, key.id}});
    const auto then = ctx.server().read(node::freshness::strict);
    if (done || !then || attempt == attempts_max || owner_now(*then->state) == owner) return done;
  }
}

template <class Row>
auto owner_of(const row_key& key) {
  return [key](const state_view& s) -> std::optional<member_id> {
    const auto row = s.row<Row>(key.project, key.id);
    return row ? std::optional(row->owner) : std::nullopt;
  };
}

status ok_if_deleted(const result<outcome>& done) {
  return done || done.error().code == errc::not_found ? ok() : status(done.error());
}

status empty_records(const context& ctx, const caller& by, const state_view& s, project_id within) {
  const auto images = s.all<image>(within);
  for (const auto& i : images)
    MUSTER_TRY(ok_if_deleted(ctx.submit(by, erase_object{key_of(i), {}})));
  if (!images.empty()) await_file_deleted(ctx);
  for (const auto& one : s.all<profile>(within)) {
    auto empty = one;
    empty.description.clear();
    empty.config.clear();
    empty.devices.clear();
    // The default profile is deleted only with the project. Empty it, or its devices would keep
    // volumes in use.
    auto done = ok_if_deleted(ctx.submit(
        by, one.name == default_project ? command_body{replace_object{empty, one.head.modified}}
                                        : command_body{erase_object{key_of(one), {}}}));
    MUSTER_TRY(done);
  }
  return ok();
}

/// Disables the project's applications, so that the leader does not replace their instances when
/// these are deleted.
status disable_applications(const context& ctx, const caller& by, const state_view& s,
                            project_id within) {
  for (auto& one : s.all<profile>(within))
    if (one.config.erase(replica_count_key) != 0)
      if (auto done = ok_if_deleted(ctx.submit(by, replace_object{one, one.head.modified})); !done)
        return fail(errc::refused, "Application \"" + one.name + "\": " + done.error().detail);
  return ok();
}

/// Deletes the project's networks, ACLs, address sets and zones, each object before the objects
/// that it may refer to.
status empty_networks(const context& ctx, const caller& by, const state_view& s,
                      project_id within) {
  std::vector<command_body> steps;
  const auto erase_all = [&](table kind) {
    s.each(kind, within, [&](const object& row) {
      steps.emplace_back(erase_object{key_of(row), {}});
      return true;
    });
  };
  // Clear the rules first, because ACLs can refer to each other and to peers.
  for (auto& acl : s.all<network_acl>(within)) {
    acl.ingress.clear();
    acl.egress.clear();
    steps.emplace_back(replace_object{acl, acl.head.modified});
  }
  for (const auto& peer : s.all<network_peer>())
    if (peer.home == within) steps.emplace_back(erase_object{key_of(peer), {}});
  for (const auto kind :
       {table::network, table::network_acl, table::address_set, table::network_zone})
    erase_all(kind);
  for (auto& step : steps) MUSTER_TRY(ok_if_deleted(ctx.submit(by, std::move(step))));
  const auto are_removed = [&] {
    const auto left = ctx.server().local_view()->all<leftover>();
    return std::none_of(left.begin(), left.end(), [&](const leftover& l) {
      return l.of.project == within && l.reason.empty() && ctx.online().contains(l.on);
    });
  };
  ignore_error(ctx.wait_until(clock::now() + limits::parts_deadline,
                              "the removal of the project's networks", are_removed),
               "slow members catch up by themselves");
  return ok();
}

/// Returns the current record of an instance or volume, or nothing if it is deleted. Fails if
/// another member owns the object.
template <class Row>
result<std::optional<Row>> own_row(const context& ctx, const row_key& key) {
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  auto row = now->state->row<Row>(key.project, key.id);
  if (row && row->owner != ctx.server().self())
    return fail(errc::changed, "the object was moved to another member during the deletion");
  return row;
}

}  // namespace

status force_delete_instance(const context& ctx, const caller& by, const row_key& key) {
  const auto i = own_row<instance>(ctx, key);
  if (!i || !*i) return i ? ok() : status(i.error());
  MUSTER_TRY(check_protection(*ctx.server().local_view(), **i));
  const auto stopped =
      (*i)->wanted == power::stopped ? ok() : ctx.order(by, key, instances::orders::stop{true, 0});
  // Read the record again: stopping an ephemeral instance has deleted it.
  const auto left = own_row<instance>(ctx, key);
  if (!left || !*left) return left ? ok() : status(left.error());
  const auto s = ctx.server().local_view();
  MUSTER_TRY(check_protection(*s, **left));
  const auto done = delete_instance(ctx, by, **left);
  ctx.update_name_links(project_name(*s, key.project), state::path_of(*s, **left));
  return done || stopped ? done : stopped;
}

status force_delete_volume(const context& ctx, const caller& by, const row_key& key) {
  const auto v = own_row<volume>(ctx, key);
  if (!v || !*v) return v ? ok() : status(v.error());
  return delete_volume(ctx, by, **v);
}

status empty_project(const context& ctx, const caller& by, const state_view& s, const project& p) {
  MUSTER_TRY(may_empty(ctx, s, p));
  const project_id within{p.head.id.value};
  const auto refused = [](const std::string& what, const status& why) {
    return fail(errc::refused, what + ": " + why.error().detail);
  };
  MUSTER_TRY(disable_applications(ctx, by, s, within));
  // The second pass deletes application instances that were being created during the first pass.
  for (int pass = 0; pass < 2; ++pass)
    for (const auto& i : ctx.server().local_view()->all<instance>(within))
      if (auto done = delete_on_owner(ctx, by, key_of(i), force_delete_instance,
                                      owner_of<instance>(key_of(i)));
          !done)
        return refused("Instance \"" + i.name + "\"", done);
  if (auto done = empty_records(ctx, by, *ctx.server().local_view(), within); !done)
    return fail(errc::refused, done.error().detail);
  for (const auto& v : s.all<volume>(within))
    if (auto done =
            delete_on_owner(ctx, by, key_of(v), force_delete_volume, owner_of<volume>(key_of(v)));
        !done)
      return refused("Storage volume \"" + v.name + "\"", done);
  return empty_networks(ctx, by, s, within);
}

}  // namespace muster::workflows
