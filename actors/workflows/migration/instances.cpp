#include "actors/workflows/migration/instances.hpp"

#include "actors/host/qemu/hardware_file.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/node/secrets.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/remakes.hpp"
#include "actors/workflows/instances/restart_watch.hpp"
#include "actors/workflows/left_out_warnings.hpp"
#include "actors/workflows/older_snapshots.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/relations/identities.hpp"
#include "storage/images/left_out.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::workflows {

namespace {

/// Converts a snapshot that another server offers into a snapshot record of the local instance `i`.
/// Drops the source server's volatile keys, which mean nothing on this server.
instance_snapshot arriving_snapshot(const instance& i, instance_snapshot from) {
  from.head = head_of_copy(from);
  from.home = i.head.project;
  from.uuid = node::make_uuid({0});
  auto was = i;
  was.head = {};
  was.config = std::move(from.was.config);
  std::erase_if(was.config, [](const auto& item) { return item.first.starts_with("volatile."); });
  was.devices = std::move(from.was.devices);
  was.profiles = std::move(from.was.profiles);
  was.ephemeral = from.was.ephemeral;
  was.description = std::move(from.was.description);
  from.was = std::move(was);
  return from;
}

bool root_allows_compression(const state_view& s, const instance& i) {
  return allows_compression(s, root_pool_of(expand(s, i).devices));
}

struct arriving_files {
  std::vector<object> kept;  ///< records of the received snapshots
  std::shared_ptr<const instances::backup_request> files;
};

/// The directories that a copied instance still has from the previous transfer. A refresh sends
/// only the differences from these directories.
struct known_trees {
  std::string own{};
  std::set<std::string> excluded{};  ///< snapshots that are received but not kept
  string_map snapshots{};            ///< directory of each snapshot, by snapshot name
};

/// Returns the instance's existing directories that a refresh can start from. Returns none if the
/// instance is an overlay on an image, which is not a complete root file system, or if rsync does
/// not send deletions, because old files would remain.
known_trees reusable_trees(const state_view& s, const instance& i, const wire::offer& agreed) {
  if (!i.image_fingerprint.empty() || !agreed.with_deletions) return {};
  known_trees known{i.tree};
  for (const auto& one : s.all<instance_snapshot>(within(i)))
    known.snapshots[one.name] = instances::snapshot_tree(one);
  return known;
}

/// Plans the directories and snapshot records that an incoming transfer creates. In a refresh, the
/// first new directory starts as a copy of the instance's current directory, and each later
/// directory as a copy of its predecessor.
arriving_files files_for(const instance& i, const wire::offer& agreed, const transfer_channel& way,
                         known_trees known = {}) {
  const bool is_seeded = !known.own.empty();
  const auto like = [&](const std::string& snapshot) {
    const auto same = value_in(known.snapshots, snapshot);
    return same.empty() ? std::exchange(known.own, {}) : same;
  };
  arriving_files all;
  instances::backup_request files;
  for (const auto& offered : agreed.snapshots) {
    if (known.excluded.contains(offered.name)) {
      files.snapshots.emplace_back(like({}), "");
      continue;
    }
    auto one = arriving_snapshot(i, offered);
    files.snapshots.emplace_back(like(one.name), instances::snapshot_tree(one));
    all.kept.emplace_back(std::move(one));
  }
  // A running source needs an extra rsync pass, for the writes made during the transfer.
  if (agreed.runs) files.snapshots.emplace_back(like({}), "");
  // The instance's own directory comes last: its presence marks the transfer as complete.
  files.snapshots.emplace_back(like({}), i.tree);
  files.rsync = way.options;
  files.rsync.is_seeded = is_seeded;
  files.talk = way.talk;
  all.files = std::make_shared<const instances::backup_request>(std::move(files));
  return all;
}

status check_offered_type(const caller& by, const instance& i, const wire::offer& agreed) {
  if (agreed.is_vm != is_machine(i))
    return fail(errc::bad_request,
                "Virtual machines can only migrate between muster servers: use incus export and "
                "incus import, or muster adopt");
  // Saved memory defines QEMU's hardware, like raw.qemu.
  if (agreed.has_memory && (by.is_restricted() || i.head.id || !is_machine(i)))
    return fail(errc::forbidden,
                "The memory of a VM can only be received for a new VM, and by an unrestricted "
                "client: use --stateless");
  return ok();
}

/// Starts a received VM from its saved memory. The NICs keep the MAC addresses that the guest uses.
status resume_received_vm(const context& ctx, const caller& by, instance i) {
  namespace vms = instances::vms;
  const auto s = ctx.server().local_view();
  const auto files = vms::files_of(instances::container_of(*s, i, ctx.server().data_dir()));
  if (::rename((files + vms::received_state_name).c_str(),
               (files + vms::saved_state_name).c_str()) != 0)
    return vms::errno_failure("use the received memory");
  const auto saved = vms::load_hardware(files + vms::saved_state_name);
  MUSTER_TRY(saved);
  auto devices = expand(*s, i).devices;
  for (const auto& [name, one] : saved->devices)
    if (one.kind() == "nic" && devices.contains(name) &&
        devices[name].try_emplace("hwaddr", value_in(one.attributes, "hwaddr")).second) {
      if (devices[name]["hwaddr"].find_first_not_of("0123456789abcdefABCDEF:") != std::string::npos)
        return fail(errc::bad_request, "The received memory has an invalid MAC address");
      i.devices[name] = devices[name];
    }
  i.config[vms::saved_state_key] = vms::saved_state_value(i);
  const auto recorded = ctx.submit(by, replace_object{i, i.head.modified});
  return recorded ? ctx.order(by, key_of(i), instances::orders::start{.is_stateful = true})
                  : recorded.error();
}

/// Deletes a received VM that cannot resume, because the source then resumes its own.
status resume_or_delete(const context& ctx, const caller& by, const instance& planned) {
  const auto i = ctx.server().local_view()->by_name<instance>(planned.head.project, planned.name);
  if (!i || i->uuid != planned.uuid) return fail(errc::not_found, "Instance not found");
  auto done = resume_received_vm(ctx, by, *i);
  if (done || ctx.drivers().processes->pid_of(i->head.id) != 0) return ok();
  if (ctx.submit(by.for_rollback(), erase_object{key_of(*i), {}}))
    ignore_error(ctx.order(by, key_of(*i), instances::orders::remove{*i}),
                 "a later reconciliation removes the files");
  return done;
}

status receive_new_instance_files(const context& ctx, const caller& by, const instance& i,
                                  const wire::offer& agreed, const transfer_channel& way) {
  MUSTER_TRY(check_offered_type(by, i, agreed));
  if (const auto disks = dependent_disks_in(i.devices); !disks.empty())
    return fail(errc::bad_request,
                "Cannot attach the existing volume of the disk \"" + disks.begin()->first +
                    "\" as dependent: add the disk after the instance is created");
  const auto received = files_for(i, agreed, way);
  const auto here = ctx.server().local_view()->row<member>({}, {i.owner.value});
  const auto made = create_with_files(ctx, by, i, received.kept, {received.files},
                                      here.value_or(member{}), false);
  return made && agreed.has_memory ? resume_or_delete(ctx, by, i) : made;
}

status receive_refreshed_files(const context& ctx, const caller& by, const instance& i,
                               const wire::offer& agreed, const transfer_channel& way,
                               wanted_snapshots wanted) {
  MUSTER_TRY(check_offered_type(by, i, agreed));
  string_map notes;
  if (const auto base = value_in(i.config, state::base_image_key); !base.empty())
    notes[state::base_image_key] = base;
  const auto next = with_image(i, "", i.architecture, notes);
  const auto s = ctx.server().local_view();
  auto known = reusable_trees(*s, i, agreed);
  if (wanted == wanted_snapshots::newer)
    known.excluded =
        older_missing_snapshots(agreed.snapshots, s->all<instance_snapshot>(within(i)));
  auto received = files_for(next, agreed, way, known);
  const auto refreshed = refresh_instance(
      ctx, by, i, next,
      wanted != wanted_snapshots::none ? std::optional(std::move(received.kept)) : std::nullopt,
      received.files);
  return refreshed ? warn_of_left_out_files(ctx, i) : refreshed;
}

/// Runs the order that sends the files, and aborts the transfer if it delays a restart.
status send_unless_instance_exits(const context& ctx, const caller& by, const instance& i,
                                  const instances::orders::back_up& order,
                                  const transfer_channel& way) {
  restart_watch watch(ctx, i);
  auto sending = storage::start_task("migration of " + i.name,
                                     [&] { return ctx.order(by, key_of(i), order); });
  while (!sending.wait_for(std::chrono::seconds(1)))
    if (auto may_wait = watch.check(); !may_wait) {
      way.abort();
      return sending.get() ? ok() : may_wait;
    }
  return sending.get();
}

/// Sends an instance's files to the other server.
/// @param tree the directory to send; if empty, the instance's current files are sent
status send_instance_files(const context& ctx, const caller& by, const instance& i,
                           const std::string& tree, const std::vector<instance_snapshot>& snapshots,
                           const transfer_channel& way) {
  auto files = std::make_shared<instances::backup_request>();
  for (const auto& s : snapshots) files->snapshots.emplace_back(instances::snapshot_tree(s), "");
  files->snapshots.emplace_back(tree, "");
  files->rsync = way.options;
  files->talk = way.talk;
  auto sent = send_unless_instance_exits(ctx, by, i, {std::move(files)}, way);
  std::set<std::string> unsent;
  auto read = storage::take_left_out(ctx.server().data_dir(), unsent,
                                     storage::unsent_report_name(i.head.id.value));
  MUSTER_TRY(sent);
  return read ? warn_of_unsent(ctx, i.head.project, "instance \"" + i.name + "\"", unsent) : read;
}

}  // namespace

result<node::operation> receive_instance(const context& ctx, const caller& by, const instance& i,
                                         node::operation o,
                                         const std::optional<remote_operation>& from,
                                         wanted_snapshots wanted) {
  auto made = i;
  made.tree = "tree-" + i.uuid;
  return begin_receiving(ctx, std::move(o), from, wanted != wanted_snapshots::none,
                         root_allows_compression(*ctx.server().local_view(), i),
                         [&ctx, by, made](const wire::offer& agreed, const transfer_channel& way) {
                           return receive_new_instance_files(ctx, by, made, agreed, way);
                         });
}

result<node::operation> receive_instance_refresh(const context& ctx, const caller& by,
                                                 const instance& i, node::operation o,
                                                 const std::optional<remote_operation>& from,
                                                 wanted_snapshots wanted) {
  return begin_receiving(
      ctx, std::move(o), from, wanted != wanted_snapshots::none,
      root_allows_compression(*ctx.server().local_view(), i),
      [&ctx, by, i, wanted](const wire::offer& agreed, const transfer_channel& way) {
        return receive_refreshed_files(ctx, by, i, agreed, way, wanted);
      });
}

result<node::operation> send_instance(const context& ctx, const caller& by, const state_view& s,
                                      const instance& i, const std::optional<instance_snapshot>& at,
                                      const std::optional<remote_operation>& to,
                                      bool with_snapshots, bool with_memory) {
  const auto was_stopped = std::make_shared<bool>(false);
  const std::function<status()> resume = [&ctx, by, i, was_stopped] {
    return *was_stopped ? ctx.order(by.for_rollback(), key_of(i),
                                    instances::orders::start{.is_stateful = true})
                        : ok();
  };
  wire::offer what;
  what.is_vm = is_machine(i);
  what.has_memory = with_memory;
  what.is_compressed = root_allows_compression(s, i);
  if (!at && with_snapshots) what.snapshots = s.all<instance_snapshot>(within(i));
  const auto tree = at ? instances::snapshot_tree(*at) : std::string{};
  return begin_sending(
      ctx, instance_operation(ctx, s, i, "Migrating instance"), to,
      root_pool_of(expand(s, i).devices), what,
      [&ctx, by, i, tree, what, was_stopped](const transfer_channel& way) {
        const auto ready =
            what.has_memory
                ? ctx.order(by, key_of(i),
                            instances::orders::stop{.keeps_record = true, .is_stateful = true})
                : ok();
        *was_stopped = ready.ok();
        return ready ? send_instance_files(ctx, by, i, tree, what.snapshots, way) : ready;
      },
      with_memory ? resume : nullptr);
}

}  // namespace muster::workflows
