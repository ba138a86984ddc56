#include "actors/workflows/placement/placement.hpp"

#include "actors/host/personalities.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/node/secrets.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/scheduler/placement_wish.hpp"
#include "actors/scheduler/wishes.hpp"
#include "actors/state/device_pool.hpp"
#include "actors/state/groups.hpp"
#include "actors/state/spreads/host_defects.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/placement/image_architectures.hpp"
#include "actors/workflows/placement/vm_support.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/witnesses.hpp"
#include "storage/threads/waits.hpp"

namespace muster::workflows {

namespace {

using strings = std::vector<std::string>;
/// The longest time spent on finding a leader that answers.
constexpr auto leader_time_max = std::chrono::seconds(10);
/// The delay between placement attempts while no leader is known.
constexpr auto leader_poll_interval = std::chrono::milliseconds(100);

bool contains_any(const strings& of, const strings& groups) {
  return std::any_of(groups.begin(), groups.end(), [&](const std::string& g) {
    return std::find(of.begin(), of.end(), g) != of.end();
  });
}

bool is_supported_here(const std::string& architecture) {
  return architecture.empty() || contains_any(host::supported_architectures(), {architecture});
}

/// Returns the member that the request names as its target. The member is accepted even if it is
/// full, or if its `scheduler.instance` excludes it from automatic placement.
/// @param allowed the cluster groups that the project may use; empty: all groups
result<member> named_member(const state_view& s, const std::string& name, const strings& allowed,
                            const instance& what) {
  auto m = s.by_name<member>({}, name);
  if (!m) return fail(errc::not_found, "Cluster member \"" + name + "\" not found");
  if (!allowed.empty() && !contains_any(m->groups, allowed))
    return fail(errc::forbidden, "This project isn't allowed to use this cluster member");
  if (m->is_witness) return witness_refusal(name);
  if (m->state != member_state::created)
    return fail(errc::forbidden, "Cluster member \"" + name + "\" is evacuated");
  MUSTER_TRY(scheduler::check_architecture(what, *m));
  return *std::move(m);
}

/// Sends the placement request to the leader's scheduler, and returns its decision.
result<scheduler::placement> choose_on_leader(const context& ctx, const member& leader,
                                              const scheduler::placement_wish& what) {
  auto placed = ctx.peers().call({}, leader, what, {scheduler::choice_time_max});
  // These errors mean that the leader runs another version, so choose locally.
  const bool is_unknown = !placed && (placed.error().code == errc::not_found ||
                                      placed.error().code == errc::bad_request);
  return is_unknown ? ctx.place(what, true) : placed;
}

/// Asks the leader to place an instance, so that a burst of requests is distributed over the
/// members. If the leader is lost, asks the next leader.
result<scheduler::placement> choose(const context& ctx, const scheduler::placement_wish& what,
                                    std::chrono::seconds within = leader_time_max) {
  const auto until = clock::now() + within;
  for (;;) {
    result<scheduler::placement> placed = fail(errc::not_leader, "the cluster has no leader");
    if (const auto id = ctx.server().leader()) {
      const auto leader = ctx.server().local_view()->row<member>({}, {id.value});
      if (id == ctx.server().self())
        placed = ctx.place(what);
      else if (leader)
        placed = choose_on_leader(ctx, *leader, what);
    }
    if (placed || clock::now() > until) return placed;
    storage::pause(leader_poll_interval, "a leader to place the instance");
  }
}

status check_group(const state_view& s, const scheduler::wish& w) {
  if (w.group.empty()) return ok();
  if (!w.allowed_groups.empty() && !contains_any(w.allowed_groups, {w.group}))
    return fail(errc::forbidden, "This project isn't allowed to use this cluster group");
  if (!state::find_group(s, w.group))
    return fail(errc::bad_request, "Cluster group \"" + w.group + "\" doesn't exist");
  return ok();
}

/// Returns the members that have all storage volumes of an instance; nothing if it has no volumes.
/// @errors errc::bad_request: no member has all of them
result<std::optional<std::vector<member>>> members_with_volumes(const state_view& s,
                                                                const instance& i) {
  std::optional<std::vector<member>> all;
  const auto home = home_of(s, i.head.project, "storage.volumes");
  const auto devices = expand(s, i).devices;
  for (const auto& [name, device] : devices) {
    const auto source = value_in(device, "source");
    const auto pool = value_in(device, "pool");
    if (source.empty() || pool.empty() || !units::flag(value_in(device, "required")).value_or(true))
      continue;
    if (!all) all = hosting_members(s);
    std::erase_if(*all, [&, pool = pool](const member& m) {
      return !state::find_volume(s, home, pool, m.id(), source);
    });
    if (all->empty())
      return fail(errc::bad_request,
                  "No cluster member has the storage volume \"" + source + "\" of the device \"" +
                      name +
                      "\" and the other volumes of the instance: move them to the same member");
  }
  return all;
}

/// Returns whether the scheduler may choose among several members that each have a volume of the
/// name that the instance uses. That is allowed for an application's replica, and for an instance
/// that only reads its volumes. Any other instance is always placed on the first of those members.
bool are_volumes_interchangeable(const state_view& s, const instance& i) {
  if (!supports(s, feature::movable_applications)) return false;
  return i.config.contains(replica_of_key) ||
         std::ranges::none_of(expand(s, i).devices, [](const auto& named) {
           return !value_in(named.second, "source").empty() &&
                  !value_in(named.second, "pool").empty() &&
                  !units::is_true(value_in(named.second, "readonly"));
         });
}

/// Restricts the placement to the members that have the instance's volumes.
status filter_by_volumes(const context& ctx, const state_view& s, instance& what,
                         scheduler::placement_wish& asked) {
  const auto all = members_with_volumes(s, what);
  if (!all || !*all) return all ? ok() : status(all.error());
  const auto online = ctx.online();
  auto& restrictions = asked.bounds;
  auto able = **all;
  std::erase_if(able, [&](const member& m) {
    return m.state != member_state::created || !online.contains(m.id()) ||
           std::ranges::count(restrictions.unsuitable, m.id()) != 0 ||
           !scheduler::check_architecture(what, m).ok() ||
           (!restrictions.allowed_groups.empty() &&
            !contains_any(m.groups, restrictions.allowed_groups)) ||
           (!restrictions.group.empty() && !contains_any(m.groups, {restrictions.group}));
  });
  if (able.empty()) {
    const auto suitable = std::ranges::find_if(**all, [&](const member& m) {
      return std::ranges::count(restrictions.unsuitable, m.id()) == 0;
    });
    const auto& volume_owner = suitable == (*all)->end() ? (*all)->front() : *suitable;
    if (auto runs = scheduler::check_architecture(what, volume_owner); !runs)
      return fail(errc::bad_request,
                  "The instance must run on the member that has its storage volumes. " +
                      runs.error().detail);
    return fail(errc::bad_request, "The storage volumes of the instance are on \"" +
                                       volume_owner.name +
                                       "\", which cannot take the instance now");
  }
  const bool is_scheduled = std::ranges::any_of(able, [](const member& m) {
    const auto mode = value_in(m.config, "scheduler.instance");
    return mode.empty() || mode == "all";
  });
  if (able.size() > 1 && is_scheduled && are_volumes_interchangeable(s, what)) {
    for (const auto& m : hosting_members(s))
      if (std::ranges::count(able, m.id(), &member::id) == 0)
        restrictions.unsuitable.push_back(m.id());
    return ok();
  }
  asked.target = able.front().id();
  what.config[choice_key] = able.front().name + ": has its storage volumes";
  return ok();
}

/// Runs the placement scriptlet on the candidates, and then asks the scheduler. If the scriptlet
/// sets a member, that member becomes the target of `asked`.
result<scheduler::placement> choose_with_scriptlet(const context& ctx, const state_view& s,
                                                   const instance& what,
                                                   scheduler::placement_wish& asked,
                                                   const placement_options& request) {
  const auto named = asked.target;
  const auto set = ctx.choose_by_script(s, {.what = what,
                                            .wish = asked,
                                            .reason = request.reason,
                                            .source = request.source,
                                            .start = request.start,
                                            .instance_type = request.instance_type});
  MUSTER_TRY(set);
  if (*set) asked.target = *set;
  if (named && asked.bounds.takes.beside.empty()) return scheduler::placement{named, {}};
  auto placed = choose(ctx, asked);
  if (placed && !placed->chosen && !std::exchange(asked.bounds.emulating, {}).empty())
    return choose_with_scriptlet(ctx, s, what, asked, request);
  if (placed) return placed;
  return fail(errc::unavailable, "no member could be chosen: " + placed.error().detail);
}

/// Returns whether the cluster groups of the project and of the request include the member, and the
/// member supports the instance's type and architecture.
bool may_keep_copy(const state_view& s, const scheduler::wish& w, member_id source) {
  const auto groups = s.row<member>({}, {source.value}).value_or(member{}).groups;
  return source && (w.allowed_groups.empty() || contains_any(groups, w.allowed_groups)) &&
         (w.group.empty() || contains_any(groups, {w.group})) &&
         std::ranges::count(w.without_machines, source) == 0;
}

/// Chooses the member for a complete request, and stores the reason for the choice in `what`.
result<member> decide(const context& ctx, const state_view& s, instance& what,
                      scheduler::placement_wish asked, const placement_options& request) {
  const auto named = asked.target;
  auto placed = choose_with_scriptlet(ctx, s, what, asked, request);
  MUSTER_TRY(placed);
  auto why = scheduler::told(*placed);
  const bool stays =
      !placed->chosen && !asked.target && may_keep_copy(s, asked.bounds, request.copied_on);
  if (stays) {
    asked.target = request.copied_on;
    asked.bounds.must_fit = false;
    placed = choose_with_scriptlet(ctx, s, what, asked, request);
    MUSTER_TRY(placed);
  }
  const auto m = s.row<member>({}, {placed->chosen.value});
  if (!m) return fail(errc::unavailable, "no member can take the instance (" + why + ")");
  if (asked.target)
    why = m->name + (stays ? ": has the source, and no other member can receive the copy"
                           : ": set by the placement scriptlet");
  if (!named && ctx.server().is_clustered()) what.config[choice_key] = why;
  return *m;
}

}  // namespace

std::string placement_scriptlet(const state_view& s) {
  return value_in(s.only<server_config>().value_or(server_config{}).config,
                  "instances.placement.scriptlet");
}

status check_may_target(const state_view& s, const caller& by, project_id in) {
  const auto restrictions = s.row<project>({}, {in.value}).value_or(project{}).config;
  if (by.is_restricted() && units::is_true(value_in(restrictions, "restricted")) &&
      value_in(restrictions, "restricted.cluster.target") != "allow")
    return fail(errc::forbidden, "This project doesn't allow cluster member targeting");
  return ok();
}

result<scheduler::placement> rank_members(const context& ctx, scheduler::placement_wish what) {
  what.only_look = true;
  auto seen = choose(ctx, what);
  if (seen) return seen;
  return fail(errc::unavailable, "no member could be chosen: " + seen.error().detail);
}

result<strings> image_architectures_for(const context& ctx, const state_view& s, const instance& i,
                                        const std::string& target) {
  auto ranked = hosting_members(s);
  const bool is_mixed = std::ranges::any_of(
      ranked, [&](const member& m) { return m.architecture != ranked.front().architecture; });
  if (is_mixed && is_machine(i)) return strings{architectures::of_virtual_machines};
  const auto named = s.by_name<member>({}, target);
  auto configured =
      image_setting(s, home_of(s, i.head.project, "images"), "images.default_architecture", "");
  if (is_mixed && !named) {
    scheduler::placement_wish asked{i.head.project, i.name, scheduler::wish_of(s, i)};
    asked.bounds.architecture = configured;
    if (asked.bounds.tie_seed != 0) asked.bounds.tie_seed = node::random_number();  // no UUID yet
    asked.bounds.group = target.starts_with("@") ? target.substr(1) : "";
    auto seen = rank_members(ctx, asked);
    if (seen && !seen->chosen && !configured.empty()) {
      // No allowed member runs the default architecture, so try again without it.
      asked.bounds.architecture = configured = "";
      seen = rank_members(ctx, asked);
    }
    MUSTER_TRY(seen);
    const auto with_volumes = members_with_volumes(s, i);
    MUSTER_TRY(with_volumes);
    ranked = with_volumes->value_or(std::vector<member>{});
    // Ignore a refusal by the placement scriptlet: it runs again when the image is known, and only
    // that run can refuse the request.
    if (const auto set = ctx.choose_by_script(s, {i, asked}); set && *set)
      if (auto m = s.row<member>({}, {set->value})) ranked.push_back(*std::move(m));
    for (const auto& verdict : seen->verdicts)
      if (auto m = s.row<member>({}, {verdict.id.value})) ranked.push_back(*std::move(m));
  }
  auto all = scheduler::image_architectures(ranked, named, configured);
  if (all.empty()) return fail(errc::unavailable, "No cluster member is known yet: try again");
  return all;
}

status check_pool_on(const state_view& s, const instance& i, member_id on) {
  return scheduler::check_pool_on(s, root_pool_of(expand(s, i).devices), on);
}

bool may_use(const state_view& s, const instance& i, const member& m) {
  const auto allowed = scheduler::wish_of(s, i).allowed_groups;
  return allowed.empty() || contains_any(m.groups, allowed);
}

result<member> choose_for_local_files(const context& ctx, const caller& by, const state_view& s,
                                      instance what, const member& here,
                                      const placement_options& request) {
  const auto has_hardware = [&](const member& m) {
    return may_use(s, what, m) &&
           state::device_obstacle(s, what, m.id(), state::device_usage::ignored).empty();
  };
  if (request.target.empty() && may_use(s, what, here) && is_supported_here(what.architecture) &&
      (!is_machine(what) || instances::vms::check_qemu()) &&
      (has_hardware(here) || std::ranges::none_of(hosting_members(s), has_hardware)))
    return here;
  what.owner = {};
  return choose_member(ctx, by, s, what, request);
}

void release_reservation(const context& ctx, const instance& what) {
  scheduler::placement_wish gone;
  gone.project = what.head.project;
  gone.name = what.name;
  gone.is_given_up = true;
  ignore_error(choose(ctx, gone, std::chrono::seconds(0)), "the reservation expires by itself");
}

result<member> choose_member(const context& ctx, const caller& by, const state_view& s,
                             instance& what, const placement_options& request) {
  const auto note = [&](const char* key, const std::string& value) {
    what.config.erase(key);
    if (!value.empty()) what.config[key] = value;
  };
  const auto& target = request.target;
  const bool is_group = target.starts_with("@");
  // Without an explicit target, an evacuated instance stays in the group that it was launched into.
  const bool keeps_group = target.empty() && request.reason == "evacuation";
  const auto group = keeps_group ? value_in(what.config, group_key) : "";
  note(group_key, is_group ? target.substr(1) : request.made ? request.made->group : group);
  note(choice_key, request.made ? request.made->why : "");
  auto restrictions = scheduler::wish_of(s, what);
  restrictions.away_from = what.owner;
  restrictions.unsuitable = request.unsuitable;
  for (const auto& m : target.empty() || is_group ? s.all<member>() : std::vector<member>{})
    if (!state::reported_host_defect(s, what, m).empty()) restrictions.unsuitable.push_back(m.id());
  if (request.made) return named_member(s, target, restrictions.allowed_groups, what);
  MUSTER_TRY(target.empty() ? ok() : check_may_target(s, by, what.head.project));
  scheduler::placement_wish asked{what.head.project, what.name, restrictions};
  asked.only_look = request.is_dry_run;
  asked.devices = device_request_of(s, what);
  asked.will_start = request.start || intent_of(what) != power::stopped;
  if (!target.empty() && !is_group) {
    auto named = named_member(s, target, restrictions.allowed_groups, what);
    note(choice_key, target + ": asked for by name");
    if (named && asked.only_look && !ctx.online().contains(named->id()))
      return fail(errc::unavailable, "Cluster member \"" + target + "\" is offline");
    MUSTER_TRY(named);
    asked.target = named->id();
    asked.bounds.must_fit = false;
  }
  MUSTER_TRY(check_group(s, restrictions));
  if (!asked.target && request.reason == "new" && !request.copied_on)
    MUSTER_TRY(filter_by_volumes(ctx, s, what, asked));
  if (is_machine(what)) MUSTER_TRY(filter_by_vm_support(ctx, s, asked));
  MUSTER_TRY(filter_by_personality(ctx, s, asked));
  if (supports(s, feature::copy_destinations)) asked.copied_on = request.copied_on;
  return decide(ctx, s, what, std::move(asked), request);
}

void add_placement_handler(rpc::handlers& calls, const context& ctx) {
  calls.on<scheduler::placement_wish>(
      [&ctx](const rpc::incoming&, const scheduler::placement_wish& r) { return ctx.place(r); });
}

}  // namespace muster::workflows
