#include "actors/workflows/instances/live_moves.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/host/qemu/cpu_baseline.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "actors/instances/recovery/file_comparison.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "actors/link/pump.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "actors/node/secrets.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/replicas/base_images.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/failover/host_checks.hpp"
#include "actors/workflows/instances/live_volumes.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/move_state.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/identity.hpp"
#include "storage/instances/trash.hpp"
#include "storage/instances/vm_files.hpp"

#include <fcntl.h>
#include <filesystem>
#include <sys/socket.h>
#include <sys/stat.h>

namespace muster::workflows {

namespace {

namespace machines = instances::vms;
using live_step = calls::live_move_step;

/// One live migration of a VM. It runs in the instance's command queue, so no other command on the
/// instance overlaps it.
class live_move {
public:
  live_move(const context& ctx, const caller& by, const instance& i, member to)
      : ctx_(ctx),
        by_(by),
        row_(i),
        to_(std::move(to)),
        box_(instances::container_of(*ctx.server().local_view(), i, ctx.server().data_dir())),
        directory_(instances::container_directory(box_.data_dir, box_.id)) {}

  status run() {
    if (auto may = check_live_move(ctx_, current_record().value_or(row_)); !may)
      return fail(errc::bad_request,
                  "The instance cannot be moved while it runs, as " + may.error().detail);
    const auto has = machines::load_hardware(directory_ + machines::run_name);
    MUSTER_TRY(has);
    MUSTER_TRY(check_cpu(has->base));
    nodes_ = machines::writable_nodes(*has);
    auto done = migrate(*has);
    // After a failure, end the incoming migration.
    if (!done && !is_handed_over_ && done.error().code != errc::unknown_outcome && is_online())
      ignore_error(request_step(live_step::abort),
                   "the target ends an abandoned migration by itself");
    if (!done && !is_handed_over_ && done.error().code != errc::unknown_outcome) volumes_.abandon();
    // Stop the old QEMU after the handover.
    if (is_handed_over_)
      ignore_error(ctx_.drivers().runtime_of(box_).stop(box_, true, 0),
                   "the next reconciliation stops the old QEMU");
    return done;
  }

private:
  /// Runs the steps after whose failure `run` has to clean up.
  status migrate(const machines::hardware& has) {
    MUSTER_TRY(volumes_.plan(row_, has));
    MUSTER_TRY(volumes_.send());
    MUSTER_TRY(send_ahead());
    fault_point("live.after_files");
    MUSTER_TRY(request_step(live_step::begin));
    return copy_and_hand_over();
  }

  [[nodiscard]] status request_step(live_step next, log_index expected = {}) const {
    return ctx_.peers().call(by_, to_, calls::advance_live_move{rpc::ref_of(row_), next, expected},
                             {std::chrono::seconds(next == live_step::begin ? 90 : 30)});
  }
  /// Refuses an incompatible target before anything is copied.
  [[nodiscard]] status check_cpu(const machines::base_hardware& has) const {
    const auto s = ctx_.server().local_view();
    const auto vendor = machines::cpu_of_member(*s, row_.owner).vendor;
    const auto why = has.has_kvm ? machines::cpu_obstacle(has.processor, vendor,
                                                          machines::cpu_of_member(*s, to_.id()))
                                 : "";
    return why.empty()
               ? ok()
               : fail(errc::bad_request, "Cannot move " + in_quotes(row_.name) + " live to " +
                                             in_quotes(to_.name) + ": " + why +
                                             ". Stop the instance first, or choose another member");
  }

  [[nodiscard]] bool is_online() const { return ctx_.online().contains(to_.id()); }
  [[nodiscard]] std::optional<instance> current_record() const {
    return ctx_.server().local_view()->row<instance>(row_.head.project, row_.head.id);
  }

  /// Tells the target, at most once a minute, to keep the transferred volumes. The target deletes
  /// volumes that have waited too long for their record.
  status keep_volumes() {
    if (clock::now() < next_keep_) return ok();
    next_keep_ = clock::now() + std::chrono::minutes(1);
    return volumes_.keep_waiting();
  }

  status send_ahead() {
    const auto ahead = "tree-" + std::to_string(wall_ms());
    std::vector<std::pair<std::string, std::string>> trees{
        {ahead, tree_name(box_, instances::layout::copy)}};
    for (const auto& one :
         ctx_.server().local_view()->all<instance_snapshot>(project_id{row_.head.id.value}))
      trees.emplace_back(instances::snapshot_tree(one), instances::snapshot_tree(one));
    const auto post = ctx_.peers().begin_upload(
        by_, to_, calls::receive_instance{rpc::ref_of(row_), {}, instances::layout::copy},
        {instances::pool_of(box_.data_dir, box_.id)});
    const auto take = [&](std::string_view part) {
      const auto kept = keep_volumes();
      return kept ? post->write(part) : kept;
    };
    const auto prepare_and_send = [&]() -> status {
      MUSTER_TRY(box::run(box::prepare_live_move{box_, ahead, volumes_.uuid_lines()},
                          std::chrono::minutes(1)));
      MUSTER_TRY(ctx_.drivers().store->send(box_, trees, take));
      return post->write({});
    };
    auto sent = prepare_and_send();
    ignore_error(ctx_.drivers().store->drop(box_, {ahead}),
                 "the instance's upkeep removes a tree that has no record");
    return sent;
  }

  /// Returns a socket that is connected to the target's QEMU.
  result<int> connect_to_target(bool for_memory, link::pump& carrier) const {
    const auto way = ctx_.peers().connect(
        to_, rpc::encode_call(calls::connect_to_vm{rpc::ref_of(row_), for_memory}));
    MUSTER_TRY(way);
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
      return machines::errno_failure("create a socket");
    ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
    carrier.join(std::make_shared<tls::stream>(ends[0], nullptr), *way, to_.fingerprint);
    return ends[1];
  }

  /// Fails if the target is offline. Every few seconds, also checks that the target has free space,
  /// and tells the target that the move is still active.
  status check_target() {
    if (!is_online()) return fail(errc::unavailable, "\"" + to_.name + "\" has gone offline");
    if (clock::now() < next_heartbeat_) return ok();
    next_heartbeat_ = clock::now() + heartbeat_interval;
    const auto kept = keep_volumes();
    return kept ? request_step(live_step::keep_alive) : kept;
  }

  /// Adds a block node to QEMU that writes, over NBD, to the corresponding disk on the target.
  status connect_disk(machines::qmp& to, const std::string& node, link::pump& carrier) const {
    using machines::argument;
    const auto disk = connect_to_target(false, carrier);
    MUSTER_TRY(disk);
    MUSTER_TRY(to.pass_descriptor("disk", storage::descriptor(*disk).fd));
    return to.execute("blockdev-add",
                      {{"driver", "nbd"},
                       {"node-name", machines::copy_node_of(node)},
                       {"export", node},
                       {"discard", "unmap"},
                       argument::object("server", {{"type", "fd"}, {"str", "disk"}})});
  }

  status copy(link::pump& carrier) {
    machines::qmp to(directory_ + machines::run_name);
    machines::cancel_copies(to);
    for (const auto& node : nodes_) MUSTER_TRY(connect_disk(to, node, carrier));
    MUSTER_TRY(machines::begin_mirrors(to, nodes_, [this] { return check_target(); }));
    MUSTER_TRY(volumes_.mark_moved());
    fault_point("live.after_disk");
    const auto memory = connect_to_target(true, carrier);
    MUSTER_TRY(memory);
    const storage::descriptor line(*memory);
    next_heartbeat_ = clock::now() + heartbeat_interval;
    return machines::send_memory(to, line.fd, nodes_, [this] { return check_target(); });
  }

  /// Copies the disks and the memory, and returns the record on which the handover is conditional.
  /// @param halted the file that says why the VM is paused
  result<instance> copy_until_halted(const std::string& halted, link::pump& carrier) {
    MUSTER_TRY(storage::write_passing_file(halted, machines::halted_to_send));
    MUSTER_TRY(copy(carrier));
    fault_point("live.after_memory");
    auto last = current_record().value_or(instance{});
    if (expand(*ctx_.server().local_view(), last).devices != devices_ ||
        move_state_of(last).new_pool.value_or("") != pool_ || last.wanted != power::running)
      return fail(errc::refused, "the instance was changed during the live migration: try again");
    MUSTER_TRY(storage::write_passing_file(halted, machines::halted_to_hand_over));
    return last;
  }

  status copy_and_hand_over() {
    const auto alone = instances::container_lock::take(directory_);
    MUSTER_TRY(alone);
    const auto halted = directory_ + machines::halted_name;
    auto carrier = std::make_unique<link::pump>();
    const auto last = copy_until_halted(halted, *carrier);
    auto done = last ? ok() : status(last.error());
    if (done) {
      fault_point("live.before_wake");
      done = request_step(live_step::resume, last->head.modified);
      fault_point("live.after_wake");
      is_handed_over_ = done.ok();
      if (!done) MUSTER_TRY(resolve_unknown_outcome());
    }
    if (is_handed_over_)
      return done ? done
                  : fail(errc::refused, "The instance was moved to \"" + to_.name +
                                            "\", and resumes when that member is able to run it: " +
                                            done.error().detail);
    // Close the connections, so that QEMU does not wait for the target.
    carrier.reset();
    ignore_error(machines::cancel_copies_and_resume(directory_),
                 "the VM's monitor process or a reconciliation resumes the VM");
    return done;
  }

  /// Finds out whether the target has taken over the VM, after the handover had an unknown outcome.
  /// First commits a change of the VM's record. The target can take over only while the record is
  /// unchanged, so afterwards it has either taken over or never will.
  status resolve_unknown_outcome() {
    const auto last = current_record().value_or(row_);
    auto patient = internal_caller(by_.trace);
    const auto changed = ctx_.submit(patient, want_instance{key_of(row_), last.wanted, {}});
    const auto state = changed ? ctx_.server().read(node::freshness::strict) : changed.error();
    if (!state)
      return fail(errc::unknown_outcome,
                  "The instance stays paused until the cluster confirms whether \"" + to_.name +
                      "\" has taken it over: " + state.error().detail);
    const auto is = state->state->row<instance>(row_.head.project, row_.head.id);
    is_handed_over_ = !is || is->generation != row_.generation;
    return ok();
  }

  static constexpr std::chrono::seconds heartbeat_interval{3};
  const context& ctx_;
  const caller& by_;
  const instance row_;
  const member to_;
  const instances::container box_;
  const std::string directory_;
  clock::time_point next_heartbeat_ = clock::now() + heartbeat_interval;
  clock::time_point next_keep_ = clock::now();
  const device_map devices_ = expand(*ctx_.server().local_view(), row_).devices;
  const std::string pool_ = move_state_of(current_record().value_or(row_)).new_pool.value_or("");
  live_volumes volumes_{ctx_, by_, to_};
  std::vector<std::string> nodes_;  ///< QEMU's block nodes for the disks that are mirrored
  bool is_handed_over_ = false;
};

status resume_moved_vm(const context& ctx, const caller& by, const instance& i,
                       log_index expected) {
  const auto directory = instances::container_directory(ctx.server().data_dir(), i.head.id);
  MUSTER_TRY(check_arrived_files(ctx, i));
  MUSTER_TRY(machines::confirm_incoming(directory));
  const auto moved = machines::moved_volumes_in(directory + machines::incoming_name);
  const auto s = ctx.server().local_view();
  for (const auto& v : volumes_of(*s, i))
    if (moved.contains(v.row.uuid))
      MUSTER_TRY(volumes::check_there(places_of(ctx, v.pool, {moved.at(v.row.uuid)})));
  fault_point("live.before_record");
  const auto taken =
      ctx.submit(by, carry_instance{key_of(i), ctx.server().self(), expected, moved});
  fault_point("live.after_record");
  MUSTER_TRY(taken);
  const auto made = ctx.order(by, key_of(i), instances::orders::create{});
  if (!made || ctx.drivers().processes->pid_of(i.head.id) != 0) return made;
  return fail(errc::refused,
              "the virtual machine did not resume, and is being restarted: see the log of the "
              "target member");
}

}  // namespace

status move_live(const context& ctx, const caller& by, const instance& i, const member& to) {
  instances::transfer_request transfer{i, "", true, to.id(), {}};
  transfer.live = [&ctx, by, i, to] { return live_move(ctx, by, i, to).run(); };
  return ctx.order(by, key_of(i),
                   instances::orders::send{
                       std::make_shared<const instances::transfer_request>(std::move(transfer))});
}

status receive_live_move(const context& ctx, const caller& by, const instance& i, live_step next,
                         log_index expected) {
  if (i.owner == ctx.server().self())
    return fail(errc::conflict, "The instance is already on this member");
  const auto directory = instances::container_directory(ctx.server().data_dir(), i.head.id);
  if (next == live_step::resume) return resume_moved_vm(ctx, by, i, expected);
  if (next == live_step::keep_alive) {
    ::utimensat(AT_FDCWD, directory.c_str(), nullptr, 0);
    return storage::check_room(directory, 0);
  }
  const auto box = replicas::arriving_container(ctx, i);
  if (next == live_step::abort) {
    machines::abandon_incoming(box.data_dir, box.id);
    return ok();
  }
  if (const auto why = failover::host_obstacle(ctx, *ctx.server().local_view(), i); !why.empty())
    return fail(errc::refused,
                "The instance cannot run on \"" + ctx.server().name() + "\": " + why);
  MUSTER_TRY(instances::set_lost_move_aside(i, ctx.server().self(), box.data_dir));
  MUSTER_TRY(instances::note_if_lost(box.data_dir, i));
  if (const auto pool = move_state_of(i).new_pool.value_or("");
      !pool.empty() && pool != instances::pool_of(box.data_dir, box.id))
    return fail(errc::refused, "\"" + ctx.server().name() +
                                   "\" still has files of the instance in another pool: choose "
                                   "another member, or stop the instance");
  fault_point("live.before_begin");
  const auto begun = box::run(box::begin_incoming{box}, std::chrono::minutes(1));
  fault_point("live.after_begin");
  return begun;
}

}  // namespace muster::workflows

namespace muster::workflows {

namespace {

/// Returns the size of a volume as the guest sees it, if the VM has the volume open for writing;
/// otherwise 0.
result<std::uint64_t> written_bytes(const std::string& run, const volumes::place& files,
                                    const instances::vms::hardware& has) {
  namespace machines = instances::vms;
  for (const auto& [name, one] : has.devices)
    if (value_in(one.attributes, "volume") == files.directory() && !one.is_read_only() &&
        one.slot != machines::absent_slot) {
      machines::qmp qemu(run, "screen");
      return machines::node_bytes(qemu, machines::backend_id_of(name, one));
    }
  return std::uint64_t{0};
}

}  // namespace

status live_volumes::plan(const instance& i, const instances::vms::hardware& has) {
  const auto s = ctx_.server().local_view();
  const auto run = instances::container_directory(ctx_.server().data_dir(), i.head.id) +
                   instances::vms::run_name;
  for (const auto& v : volumes_of(*s, i)) {
    const auto files = place_of(ctx_, *s, v.row);
    const auto bytes = written_bytes(run, files, has);
    MUSTER_TRY(bytes);
    if (has_volume_with_same_name(*s, v.row, to_.id())) {
      // A volume that the VM only reads stays behind. The target checks that its own volume of the
      // same name has the same contents.
      if (*bytes == 0) continue;
      return fail(errc::bad_request, "Cluster member " + in_quotes(to_.name) +
                                         " has another storage volume " + in_quotes(v.row.name) +
                                         ": rename one of the two");
    }
    if (std::error_code none;
        *bytes != 0 && *bytes != std::filesystem::file_size(volumes::disk_in(files), none))
      return fail(errc::bad_request,
                  "The new size of storage volume " + in_quotes(v.row.name) +
                      " takes effect at the instance's next start: restart the instance first");
    auto held = instances::vms::lock_volume(files.directory(), v.row.name);
    MUSTER_TRY(held);
    locks_.push_back(*std::move(held));
    moving_volume one{key_of(v.row), {files}, {to_, {v.pool}}, *bytes};
    for (const auto& kept : s->all<volume_snapshot>(within(v.row)))
      one.from.push_back({files.data_dir, files.pool, kept.uuid});
    while (one.there.directories.uuids.size() < one.from.size())
      one.there.directories.uuids.push_back(node::make_uuid({0}));
    volumes_.push_back(std::move(one));
  }
  return ok();
}

std::string live_volumes::uuid_lines() const {
  std::string all;
  for (const auto& v : volumes_)
    for (std::size_t n = 0; n < v.from.size(); ++n)
      all += v.from[n].uuid + " " + v.there.directories.uuids[n] + "\n";
  return all;
}

status live_volumes::send_one(const moving_volume& v) const {
  auto from = v.from;
  // Keeps cleanup from deleting the empty placeholder volume while it is sent.
  std::optional<volumes::volume_lock> held;
  const auto make_and_send = [&]() -> status {
    if (v.mirrored_bytes != 0) {
      from[0].uuid = node::make_uuid({0});
      MUSTER_TRY(volumes::make(from[0], cluster_of(*ctx_.server().local_view())));
      if (auto lock = volumes::volume_lock::take(from[0].directory()))
        held.emplace(*std::move(lock));
      MUSTER_TRY(volumes::grow_disk(from[0], v.mirrored_bytes));
    }
    const auto post = ctx_.peers().begin_upload(
        by_, to_, calls::receive_volumes{v.there.directories}, {v.there.directories.pool});
    MUSTER_TRY(volumes::send(from, [&](std::string_view part) { return post->write(part); }));
    return post->write({});
  };
  auto sent = make_and_send();
  held.reset();
  if (v.mirrored_bytes != 0) remove({from[0]});
  return sent;
}

status live_volumes::send() const {
  for (const auto& v : volumes_) {
    MUSTER_TRY(send_one(v));
    MUSTER_TRY(confirm_files(ctx_, by_, v.there, true));
  }
  return ok();
}

status live_volumes::keep_waiting() const {
  for (const auto& v : volumes_) MUSTER_TRY(confirm_files(ctx_, by_, v.there, true));
  return ok();
}

status live_volumes::mark_moved() const {
  for (const auto& v : volumes_) {
    write_volume_record(ctx_, v.key);
    for (std::size_t n = 0; n < v.from.size(); ++n)
      MUSTER_TRY(volumes::note_move(v.from[n], v.there.directories.uuids[n]));
  }
  return ok();
}

void live_volumes::abandon() const {
  for (const auto& v : volumes_) {
    for (const auto& one : v.from) volumes::cancel_move(one);
    // An offline target removes the received volumes by itself later.
    if (ctx_.online().contains(to_.id())) drop_arrived_files(ctx_, by_, v.there, true);
  }
}

}  // namespace muster::workflows
