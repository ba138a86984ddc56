#include "actors/workflows/members/evacuation_planner.hpp"

#include "actors/instances/priorities.hpp"
#include "actors/workflows/instances/live_moves.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/revisions/exclusive_resources.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/move_state.hpp"
#include "schemas/passthrough.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// The evacuation modes that move or stop an instance. Only VMs with `migration.stateful` move
/// while they run.
constexpr std::string_view moving_modes[]{"auto", "migrate", "live-migrate", "refresh-migrate"};
constexpr std::string_view stopping_modes[]{"stop", "stateful-stop", "force-stop"};

/// Returns whether the instance is an application's replica or has shared disks, and all its
/// volumes can move with it.
bool has_movable_data(const state_view& s, const instance& i) {
  const auto devices = expand(s, i).devices;
  const auto pool = root_pool_of(devices);
  return (holds_application_data(s, i) || is_shared_pool(s, pool)) &&
         pool_sync_obstacle(s, pool).empty() &&
         std::ranges::none_of(
             devices,
             [](const auto& named) { return value_in(named.second, "source").starts_with('/'); }) &&
         std::ranges::all_of(volumes_of(s, i), [&](const attached_volume& v) {
           return volume_move_obstacle(v, pool).empty();
         });
}

/// Returns the name of a device that ties the instance to this server; empty if there is none.
std::string local_device(const state_view& s, const instance& i) {
  const auto devices = expand(s, i).devices;
  const auto request = replica_policy_of(s, i);
  const bool takes_volumes =
      (request.count != 0 && request.obstacle.empty()) || has_movable_data(s, i);
  for (const auto& [name, device] : devices) {
    const auto type = value_in(device, "type");
    const auto source = value_in(device, "source");
    const bool is_disk_here = type == "disk" && !takes_volumes && !source.empty() &&
                              !source.ends_with(":config") &&
                              !is_concurrent_pool(s, value_in(device, "pool"));
    if (is_disk_here || type.starts_with("unix-") || type == "usb") return name;
  }
  return {};
}

/// Returns whether the instance is a VM with `migration.stateful` whose disks can all move. Custom
/// volumes move with such a VM. A disk whose source is a host path cannot move, unless it is an ISO
/// file.
bool has_movable_disks(const state_view& s, const instance& i) {
  const auto devices = expand(s, i).devices;
  return wants_live_move(s, i) && std::ranges::none_of(devices, [](const auto& device) {
           const auto source = value_in(device.second, "source");
           const bool is_shared_directory =
               !source.empty() && !value_in(device.second, "path").empty();
           return is_passthrough(device.second) || is_shared_directory ||
                  (source.starts_with('/') && !source.ends_with(".iso"));
         });
}

std::string move_obstacle(const state_view& s, const instance& i, const member& to) {
  if (const auto may = check_move(s, i, to, true); !may) return may.error().detail;
  if (const auto keeps = check_keeps_disks(s, i, to); !keeps) return keeps.error().detail;
  if (replica_policy_of(s, i).count != 0 || holds_application_data(s, i))
    for (const auto& v : volumes_of(s, i))
      if (has_volume_with_same_name(s, v.row, to.id()))
        return "it has another volume named \"" + v.row.name + "\": rename one";
  return {};
}

evacuation_step plan_step(const state_view& s, const instance& i, const std::string& requested,
                          failover::start_planner& planner) {
  const auto mode = evacuation_mode_of(s, i, requested);
  evacuation_step step;
  step.instance = key_of(i);
  step.force = mode == "force-stop";
  step.was_running = move_state_of(i).is_meant_to_run();
  if (awaits_promotion(i) || std::ranges::count(stopping_modes, mode) != 0) return step;
  const auto device = mode == "auto" ? local_device(s, i) : "";
  if (!device.empty()) step.reason = "its device \"" + device + "\" is on this server";
  if (!device.empty() && !has_movable_disks(s, i)) return step;
  const auto to = planner.choose(i, [&](const member& m) { return move_obstacle(s, i, m); });
  // An instance whose hardware is free on no other member is stopped.
  step.must_move =
      to || (device.empty() && (mode != "auto" || device_request_of(s, i).devices.empty()));
  step.target = to ? to->target.id() : member_id{};
  step.reason = to ? to->reason : to.error().detail;
  return step;
}

}  // namespace

bool is_evacuation_mode(std::string_view mode) {
  return std::ranges::count(moving_modes, mode) + std::ranges::count(stopping_modes, mode) != 0;
}

std::string evacuation_mode_of(const state_view& s, const instance& i,
                               const std::string& requested) {
  auto mode = requested.empty() || requested == "auto"
                  ? value_in(expand(s, i).config, "cluster.evacuate")
                  : requested;
  return is_evacuation_mode(mode) ? mode : "auto";
}

result<evacuation_plan> plan_for_member(const context& ctx, const state_view& s, const member& from,
                                        const std::string& mode) {
  const auto all = s.referring<instance>(by_id(table::member, from.id()));
  auto planner = failover::start_planner::gather(ctx, s, all);
  MUSTER_TRY(planner);
  std::vector<string_map> configs;
  configs.reserve(all.size());
  for (const auto& i : all) configs.push_back(expand(s, i).config);
  evacuation_plan plan{{}, mode, true, {}};
  plan.head.id = from.head.id;
  for (const auto& group : instances::stop_groups(configs))
    for (const auto n : group) plan.steps.push_back(plan_step(s, all[n], mode, *planner));
  return plan;
}

result<failover::planned_start> plan_again(const context& ctx, const state_view& s,
                                           const instance& i,
                                           const std::map<member_id, std::string>& failed) {
  auto to_run = i;
  if (move_state_of(i).is_marked())
    // The planner checks the candidate hosts only for instances that are meant to run.
    to_run.wanted = power::running;
  auto planner = failover::start_planner::gather(ctx, s, {to_run});
  MUSTER_TRY(planner);
  return planner->choose(i, [&](const member& m) {
    return failed.contains(m.id()) ? failed.at(m.id()) : move_obstacle(s, i, m);
  });
}

}  // namespace muster::workflows
