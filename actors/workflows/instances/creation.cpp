#include "actors/workflows/instances/creation.hpp"

#include "actors/host/qemu/changes.hpp"
#include "actors/instances/current_devices.hpp"
#include "actors/instances/holding.hpp"
#include "actors/instances/recovery/lost.hpp"
#include "actors/instances/shared/root_disks.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/left_out_warnings.hpp"
#include "actors/workflows/networks/applied_changes.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/move_state.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"

#include <algorithm>

namespace muster::workflows {

namespace orders = instances::orders;

status create_instance(const context& ctx, const caller& by, instance i, bool start,
                       const image_source& bring_image, node::operations::handle& h) {
  const auto create_record = [&]() -> result<outcome> {
    if (bring_image) MUSTER_TRY(bring_image(h));
    for (const auto& [device, v] : volumes_of_dependent_disks(*ctx.server().local_view(), i))
      MUSTER_TRY(state::check_can_become_dependent(*ctx.server().local_view(), i, v.row));
    return ctx.submit(by, create_object{i});
  };
  const auto made = create_record();
  if (!made) {
    release_reservation(ctx, i);
    return made.error();
  }
  json_writer why;
  why.begin_object().field("placement", value_in(i.config, choice_key));
  h.set_metadata(why.end_object().take());
  i.head.id = made->id;
  fault_point("create.after_record");
  record_use(ctx, by, home_of(*ctx.server().local_view(), i.head.project, "images"),
             i.image_fingerprint);
  auto done = ctx.order(by, key_of(i), orders::create{});
  if (!done) {
    warn_on_error(
        ctx.submit(by.for_rollback(), erase_object{key_of(i), {}}),
        "Failed to delete the record of instance " + i.name + " after its creation failed");
    i.operation.clear();
    ignore_error(ctx.order(by, key_of(i), orders::remove{i}),
                 "the periodic maintenance removes files that have no record");
    return done;
  }
  return start ? ctx.order(by, key_of(i), orders::start{}) : done;
}

status create_on(const context& ctx, const caller& by, instance i, const member& owner,
                 bool start) {
  i.owner = owner.id();
  const auto there = check_pool_on(*ctx.server().local_view(), i, i.owner);
  const auto made = there ? ctx.submit(by, create_object{i}) : there.error();
  if (!made) {
    release_reservation(ctx, i);
    return made.error();
  }
  i.head.id = made->id;
  record_use(ctx, by, home_of(*ctx.server().local_view(), i.head.project, "images"),
             i.image_fingerprint);
  return request_arrival_completion(ctx, by, i, owner, start);
}

status create_with_files(const context& ctx, const caller& by, instance i,
                         const std::vector<object>& kept, orders::create how, const member& to,
                         bool start, const member_chooser& choose_again) {
  const row_key fresh{table::instance, i.head.project, {}};
  const bool has_to_move = to.id() != i.owner;
  i.config.erase(destination_key);
  if (has_to_move && supports(*ctx.server().local_view(), feature::copy_destinations))
    i.config[destination_key] = to.name;
  auto made = ctx.submit(by, kept.empty() ? command_body{create_object{i}}
                                          : command_body{remake_object{fresh, {}, i, true, kept}});
  MUSTER_TRY(made);
  fault_point("copy.after_record");
  i.head.id = made->id;
  const auto claim = has_to_move ? ctx.replicas().begin_move(i.head.id) : nullptr;
  bool has_moved = false;
  const auto create_and_deliver = [&]() -> status {
    if (has_to_move && !claim)
      return fail(errc::busy, "The instance was moved during its creation: try again");
    MUSTER_TRY(ctx.order(by, key_of(i), std::move(how)));
    MUSTER_TRY(warn_of_left_out_files(ctx, i));
    if (!has_to_move) return ok();
    const auto delivered = deliver_instance(ctx, by, i, to, start, choose_again);
    MUSTER_TRY(delivered);
    has_moved = *delivered;
    return ok();
  };
  auto done = create_and_deliver();
  if (done && start && !has_moved) return ctx.order(by, key_of(i), orders::start{});
  if (done || done.error().code == errc::unknown_outcome) return done;
  const auto now = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
  // If the new instance has another owner, the move succeeded and only the start failed.
  if (now && now->owner != i.owner) return done;
  // Delete the files only if the record could be erased. If erasing fails, the instance has moved
  // to another project, or was already deleted with its files.
  if (!ctx.submit(by.for_rollback(), erase_object{key_of(i), {}})) return done;
  ignore_error(ctx.order(by, key_of(i), orders::remove{i}),
               "the periodic maintenance removes files that have no record");
  return done;
}

status check_protection(const state_view& s, const instance& i) {
  return units::is_true(value_in(expand(s, i).config, "security.protection.delete"))
             ? status(fail(errc::bad_request, "Instance is protected"))
             : ok();
}

status check_deletion(const context& ctx, const state_view& s, const instance& i) {
  const bool is_down =
      i.status == instance_status::stopped && ctx.drivers().processes->pid_of(i.head.id) == 0;
  if (i.wanted != power::stopped && !is_down) return fail(errc::bad_request, "Instance is running");
  if (!i.seeded.empty() && !kept_volumes_of(s, i).empty())
    return fail(errc::bad_request,
                "The replicas of \"" + i.name +
                    "\" hold the only copy of its volumes. Run \"muster replica promote " + i.name +
                    " --no-start\" first");
  return check_protection(s, i);
}

namespace {

/// A shared disk goes to the trash only if it is attached.
status attach_for_deletion(const context& ctx, const caller& by, instance i) {
  if (i.status == instance_status::creating && i.carried != 0 &&
      has_shared_root(*ctx.server().local_view(), i)) {
    MUSTER_TRY(ctx.order(by, key_of(i), orders::create{}));
    i.status = instance_status::stopped;
  }
  const bool is_due =
      instances::has_detached_disks(*ctx.server().local_view(), ctx.server().data_dir(), i);
  return is_due ? ctx.order(by, key_of(i), orders::maintain{}) : ok();
}

}  // namespace

status delete_instance(const context& ctx, const caller& by, const instance& i) {
  if (i.wanted != power::stopped)  // the instance is down, but was about to be restarted
    MUSTER_TRY(ctx.order(by, key_of(i), orders::stop{true, 0}));
  if (auto attached = attach_for_deletion(ctx, by, i);
      !attached && attached.error().code != errc::not_found)
    return attached;
  // Write the instance's and its snapshots' records beside the files, for `muster undelete`.
  log_index noted;
  const auto directory = instances::container_directory(ctx.server().data_dir(), i.head.id);
  instances::note_record(*ctx.server().local_view(), i, directory, noted);
  auto done = delete_volumes_by(ctx, state::volumes_deleted_with(*ctx.server().local_view(), i),
                                [&] { return ctx.submit(by, erase_object{key_of(i), {}}); });
  return done ? ctx.order(by, key_of(i), orders::remove{i}) : status(done.error());
}

namespace {

status apply_instance_devices(const context& ctx, const caller& by, const row_key& key) {
  const auto state = ctx.server().local_view();
  const auto i = state->row<instance>(key.project, key.id);
  const bool fits = !i || instances::has_current_devices(
                              ctx.drivers(), *state, *i,
                              instances::container_of(*state, *i, ctx.server().data_dir()));
  return fits ? ok() : ctx.order(by, key, orders::apply_devices{});
}

/// Returns whether the running VM has failed to apply some settings, and none of them was changed
/// by the edit from `before` to `written`. Such failures stem from earlier changes, for example of
/// a profile. The settings stay pending, and are no reason to revert this edit.
bool only_others_failed(const context& ctx, const instance& before, const instance& written) {
  namespace machines = instances::vms;
  const auto s = ctx.server().local_view();
  const auto has =
      machines::running_hardware(instances::container_of(*s, written, ctx.server().data_dir()));
  if (!has || has->failed.empty()) return false;
  const auto was = expand(*s, before);
  const auto is = expand(*s, written);
  for (const auto& [subject, why] : has->failed)
    if (value_in(was.config, subject) != value_in(is.config, subject)) return false;
  const auto has_failed = [&](const device_map& from, const device_map& to) {
    return std::ranges::any_of(from, [&](const auto& device) {
      return has->failed.contains(machines::device_subject(device.first)) &&
             (!to.contains(device.first) || to.at(device.first) != device.second);
    });
  };
  return !has_failed(was.devices, is.devices) && !has_failed(is.devices, was.devices);
}

/// Applies to `before` the changes that lead from `written` to `now`.
template <class Map>
void keep_later_changes(Map& before, const Map& written, const Map& now) {
  for (const auto& [key, value] : written)
    if (!now.contains(key)) before.erase(key);
  for (const auto& [key, value] : now)
    if (!written.contains(key) || written.at(key) != value) before[key] = value;
}

/// Returns the record `before`, with what other requests have changed since `written`.
instance reverted(instance before, const instance& written, const instance& now) {
  if (now.description != written.description) before.description = now.description;
  if (now.ephemeral != written.ephemeral) before.ephemeral = now.ephemeral;
  if (now.profiles != written.profiles) before.profiles = now.profiles;
  keep_later_changes(before.config, written.config, now.config);
  keep_later_changes(before.devices, written.devices, now.devices);
  return before;
}

/// Undoes the edit that has turned `before` into `written`.
status revert_edit(const context& ctx, const caller& by, const instance& before,
                   const instance& written) {
  constexpr int attempts_max = 5;
  for (int attempt = 1;; ++attempt) {
    const auto now = ctx.server().local_view()->row<instance>(before.head.project, before.head.id);
    if (!now) return fail(errc::not_found, "Instance not found");
    const auto done =
        ctx.submit(by, replace_object{reverted(before, written, *now), now->head.modified});
    if (done) return ok();
    if (done.error().code != errc::changed || attempt == attempts_max) return done.error();
  }
}

/// Returns whether the edit has changed only what no device depends on.
bool changes_only_labels(const instance& before, const instance& written) {
  const auto without_labels = [](const instance& i) {
    auto config = i.config;
    std::erase_if(config, [](const auto& item) { return item.first.starts_with("user."); });
    return std::tuple(config, i.devices, i.profiles);
  };
  return without_labels(before) == without_labels(written);
}

/// Waits until the network rules for the instance's NICs are in effect, so that the change is
/// complete when the client gets its response.
/// @errors errc::refused
status wait_for_network_rules(const context& ctx, const row_key& key) {
  const auto state = ctx.server().local_view();
  const auto i = state->row<instance>(key.project, key.id);
  if (!i) return ok();
  const auto nics = instances::container_of(*state, *i, ctx.server().data_dir()).nics;
  const auto is_veth = [](const instances::nic& n) {
    return n.type == instances::nic_type::overlay;
  };
  if (nics.empty()) return ok();
  const auto has_any = [&](const auto& is_so) {
    return std::any_of(nics.begin(), nics.end(), is_so);
  };
  std::vector<row_key> about;
  if (has_any([](const instances::nic& n) { return !n.routes.empty(); })) about.push_back(key);
  for (const auto& on : state->all<network>())
    if (has_any([&](const instances::nic& n) { return n.link == local_network_name(on); }))
      about.push_back(key_of(on));
  const auto scope = networks::reconcile_scope::of(key.project, true);
  return check_applied(
      ctx, about,
      has_any(is_veth) ? wait_for_networks(ctx, scope) : wait_for_local_networks(ctx, scope));
}

}  // namespace

status apply_to_running_instance(const context& ctx, const caller& by, const instance& before,
                                 const instance& written) {
  const auto key = key_of(before);
  if (ctx.drivers().processes->pid_of(key.id) == 0) {
    // Wait for the DHCP reservations to be updated. After a timeout, the instance's start updates
    // them.
    if (before.devices != written.devices &&
        !instances::container_of(*ctx.server().local_view(), written, ctx.server().data_dir())
             .reservations.empty())
      (void)wait_for_local_networks(ctx, networks::reconcile_scope::of(key.project, true));
    return ok();
  }
  const auto view = [&ctx] { return ctx.server().local_view(); };
  MUSTER_TRY(instances::hold_to_limits(ctx.drivers(), view, ctx.server().data_dir(), key)
                 .context("The change was saved, but the limits apply only from the next start"));
  auto fitted = apply_instance_devices(ctx, by, key);
  if (!fitted && is_machine(written) && only_others_failed(ctx, before, written)) fitted = ok();
  if (!fitted && changes_only_labels(before, written)) return ok();  // another edit's device failed
  const auto of_interfaces = [](const instance& i) {
    auto config = i.config;
    std::erase_if(config, [](const auto& item) { return !item.first.starts_with("volatile."); });
    return std::tuple(config, i.devices, i.profiles);
  };
  if (fitted)
    return before.config != written.config && of_interfaces(before) == of_interfaces(written)
               ? ok()
               : wait_for_network_rules(ctx, key);
  if (!revert_edit(ctx, by, before, written))
    return fail(fitted.error().code,
                "The change was saved, but the devices are attached only at the next start: " +
                    fitted.error().detail);
  warn_on_error(apply_instance_devices(ctx, by, key),
                "Failed to restore the previous devices of instance " + before.name);
  return fitted;
}

}  // namespace muster::workflows
