#include "actors/instances/worker.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/host/limits/enforcement.hpp"
#include "actors/host/net/netns.hpp"
#include "actors/instances/former_leases.hpp"
#include "actors/instances/holding.hpp"
#include "actors/instances/host_devices.hpp"
#include "actors/instances/ready_state.hpp"
#include "actors/instances/recovery/lost.hpp"
#include "actors/instances/recovery/moved_files.hpp"
#include "actors/instances/recovery/positions.hpp"
#include "actors/instances/recovery/recovery_lock.hpp"
#include "actors/instances/setting_warnings.hpp"
#include "actors/instances/shared/root_disks.hpp"
#include "actors/instances/shared_orders.hpp"
#include "actors/instances/snapshots/keeping.hpp"
#include "actors/instances/snapshots/snapshot_retries.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/instances/snapshots/vm_memory.hpp"
#include "actors/instances/start_failures.hpp"
#include "actors/instances/transfer/carrying.hpp"
#include "actors/instances/transfer/remaking.hpp"
#include "actors/instances/vms/vm_warnings.hpp"
#include "actors/instances/volume_maintenance.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/state/networks/leases.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "storage/identity.hpp"
#include "storage/instances/exit_causes.hpp"
#include "storage/instances/trash.hpp"
#include "storage/instances/vm_files.hpp"

namespace muster::instances {

namespace {

/// One order with what it needs at hand.
class work {
public:
  work(const instances_settings& with, const order& what) : with_(with), what_(what) {}

  /// Nobody waits for the creation that follows a failover, so its failure needs a warning.
  status operator()(const orders::create& how) {
    auto made = create(how);
    if (!made && what_.is_own && intent_of(row_) != power::stopped)
      warn_of_failed_start(made.error());
    return made;
  }
  status create(const orders::create& how) {
    if (const auto recovered = lock_for_recovery(row_.uuid); !recovered) return recovered.error();
    // If a recovery failed during that wait, the record no longer exists.
    if (const auto me = with_.acting(); me && !me->view->get(key_of(row_)))
      return fail(errc::not_found, "Instance not found");
    // The actor may have completed and started an arrived instance before this request.
    if (row_.carried != 0 && row_.status == instance_status::running &&
        drivers().processes->pid_of(row_.head.id) != 0)
      return ok();
    if (box_.is_machine() &&
        drivers().processes->pid_of(row_.head.id) != 0)  // it has come alive, and goes on
      return report(instance_status::running, "");
    if (const auto me = row_.carried != 0 ? with_.acting() : std::nullopt)
      if (auto taken = take_over_shared_disks(*drivers().store, *me->view, box_, row_); !taken)
        return taken;
    if (row_.carried != 0)  // else an empty one would take its place
      if (auto there = check_arrived(subject_); !there) return there;
    if (row_.carried == 0 && !how.files)  // made anew: what a move has left is of another time
      if (auto gone = drop_arrived(); !gone) return gone;
    if (row_.carried == 0 && !how.files)  // a copy that was cut short needs no image
      if (auto there = take_copy(subject_, how); !there) return there;
    if (auto there = bring_image(how); !there) return there;
    if (auto made = drivers().store->create(box_); !made) return made;
    if (how.files)
      if (auto there = take_copy(subject_, how); !there) return there;
    if (auto attached = attach_current(with_, row_.head.id, row_.carried == 0); !attached)
      return attached;
    return report(wake_arrived() ? instance_status::running : instance_status::stopped, "");
  }
  status operator()(const orders::start& how) {
    const bool was_stopped_by_user = !move_state_of(row_).is_meant_to_run();
    if (how.is_resumption && was_stopped_by_user) return ok();
    return start("started");
  }
  status start(const char* action) {
    if (drivers().processes->pid_of(row_.head.id) != 0)  // a client's start may have come first
      return what_.is_own ? ok() : fail(errc::refused, "The instance is already running");
    if (row_.status == instance_status::creating)  // cut short
      if (auto made = (*this)(orders::create{}); !made) return made;
    if (what_.is_own) return start_again(action);
    if (is_member_evacuated()) return fail(errc::forbidden, "Cluster member is evacuated");
    if (!move_state_of(row_).is_meant_to_run() &&
        !std::holds_alternative<orders::restart>(what_.what) &&
        units::is_true(value_in(box_.config, "security.protection.start")))
      return fail(errc::bad_request,
                  "Instance is protected against being started: unset security.protection.start");
    const bool was_wanted = row_.wanted != power::stopped;  // then it is tried again by itself
    if (auto wanted = want(power::running); !wanted) return wanted;
    // A failover of a surrendered instance may have come just before that change.
    if (auto owned = check_still_owned(); !owned) return owned;
    auto started = begin();
    if (!started) {
      // After a move or an evacuation, the start is repeated once that operation has ended.
      const bool is_to_run = move_state_of(row_).is_meant_to_run();
      const auto resume = is_to_run && row_.resume == power::stopped ? power::running : row_.resume;
      if (!was_wanted)
        warn_on_error(want(power::stopped, resume), "Failed to withdraw the start of instance " +
                                                        row_.name + ", which may start later");
      if (is_to_run) warn_of_failed_start(started.error());
      return started;
    }
    settle();
    return report(instance_status::running, action);
  }
  status operator()(const orders::stop& how) {
    return stop(how, how.force ? "stopped" : "shutdown");
  }
  status stop(const orders::stop& how, const char* action) {
    const bool is_stop = std::holds_alternative<orders::stop>(what_.what);
    if (what_.is_own && row_.wanted != power::stopped) return ok();
    const bool is_running = drivers().processes->pid_of(row_.head.id) != 0;
    if (auto ended = is_running ? ok() : end_orphaned_init(); !ended) return ended;
    if (!is_running) MUSTER_TRY(drivers().processes->kill_and_wait(row_.head.id));
    // "Stopped" would say that its files are here.
    const bool has_files =
        row_.status != instance_status::creating && row_.status != instance_status::error;
    if (!is_running && what_.may_be_done && row_.ephemeral && !how.keeps_record && is_stop) {
      auto wanted = want(power::stopped);
      return wanted ? end_ephemeral() : wanted;
    }
    const bool ends_intent = !how.is_temporary && !what_.is_own;
    const bool is_stopped = !is_running && has_files && row_.wanted == power::stopped &&
                            (row_.resume == power::stopped || !ends_intent);
    const bool cancels_start = ends_intent && !how.keeps_record && move_state_of(row_).is_marked();
    if (is_stopped && !what_.may_be_done && !cancels_start)
      return fail(errc::bad_request, "The instance is already stopped");
    if (cancels_start)
      if (auto cancelled = cancel_start_after_move(); !cancelled) return cancelled;
    if (is_stopped) return ok();
    if (auto can = how.is_stateful ? vms::check_can_save_memory(box_, false) : ok(); !can)
      return can;
    const auto is_restart = std::holds_alternative<orders::restart>(what_.what);
    const auto resume = is_restart ? power::running : intent_of(row_);
    MUSTER_TRY(want(power::stopped, ends_intent ? power::stopped : resume,
                    how.is_stateful ? vms::keys_of_stateful_stop(subject_) : string_map{}));
    if (!is_running)  // it was to be tried again
      return has_files ? report(instance_status::stopped, action) : ok();
    const bool is_stateful =
        how.is_stateful || (what_.is_own && vms::has_interrupted_stop(subject_));
    auto stopped = is_stateful ? vms::stop_with_memory(subject_)
                               : drivers().runtime_of(box_).stop(box_, how.force, how.timeout_s);
    set_restart_pending(is_restart && !stopped);
    if (!stopped) {
      // A move goes on by force, and must still know that the instance was paused.
      const bool stays_paused = (how.keeps_record && resume == power::frozen) ||
                                (is_stateful && row_.status == instance_status::frozen);
      warn_on_error(
          want(stays_paused ? power::frozen : power::running),
          "Failed to withdraw the stop of instance " + row_.name + ", which may stop later");
      return stopped;
    }
    if (row_.ephemeral && is_stop && !what_.is_own && !how.keeps_record) return end_ephemeral();
    return report(instance_status::stopped, action);
  }
  status operator()(const orders::restart& how) {
    if (auto stopped = stop({how.force, how.timeout_s, false, true}, ""); !stopped) return stopped;
    return start("restarted");
  }
  status operator()(const orders::freeze&) { return freeze(true); }
  status operator()(const orders::unfreeze&) { return freeze(false); }
  status freeze(bool on) {
    if (what_.is_own && row_.wanted != (on ? power::frozen : power::running)) return ok();
    if (drivers().processes->pid_of(row_.head.id) == 0)
      return fail(errc::bad_request, "The instance isn't running");
    if (box_.is_machine() && !on)
      if (auto stays = call_off_move(); !stays) return stays;
    if (auto done = drivers().runtime_of(box_).freeze(box_, on); !done) return done;
    if (auto wanted = want(on ? power::frozen : power::running); !wanted) return wanted;
    return report(on ? instance_status::frozen : instance_status::running,
                  on ? "paused" : "resumed");
  }
  status prepare_devices() {
    MUSTER_TRY(acquire_host_devices(with_, row_, true));
    hold_volumes();
    return take_addresses();
  }
  /// If the reconciler has issued the order, a failure raises a warning.
  status operator()(const orders::apply_devices&) {
    const auto prepared = prepare_devices();
    auto done = prepared ? drivers().runtime_of(box_).apply_devices(box_) : prepared;
    if (!what_.is_own && !done) return done;
    const auto init = drivers().processes->pid_of(row_.head.id);
    if (!report_devices(with_, row_, box_, init == 0 ? ok() : done) ||
        (what_.is_own && has_nic_rates(box_) && !report_limits(with_, row_, box_, ok(), init)))
      with_.log("instance " + row_.name + ": failed to update the warnings about its settings");
    if (done || !prepared) return done;
    with_.log("instance " + row_.name + ": " + done.error().detail);
    return ok();
  }
  status operator()(const orders::clean_up&) { return drivers().runtime_of(box_).clean_up(box_); }
  status operator()(const orders::publish& how) {
    if (how.image->snapshot.empty() && drivers().processes->pid_of(row_.head.id) != 0)
      return fail(errc::bad_request, "Cannot export a running instance as an image");
    if (row_.status == instance_status::creating)
      return fail(errc::busy, "The instance is being created");
    (void)with_.fetch_image(images_, row_.image_fingerprint).ok();  // a copy may do without
    return drivers().store->publish(box_, *how.image);
  }
  status operator()(const orders::snapshot& how) {
    auto taken = take_snapshot(subject_, how.made, how.is_stateful);
    if (what_.is_own) record_scheduled_snapshot(with_, key_of(row_), taken);
    return taken;
  }
  status operator()(const orders::restore& how) {
    auto restored = restore_snapshot(subject_, how);
    return restored && how.is_stateful ? resume_restored() : restored;
  }
  status operator()(const orders::back_up& how) { return back_up(subject_, how); }
  status operator()(const orders::delete_files& how) { return drop_kept(subject_, how.what); }
  status operator()(const orders::maintain&) {
    auto done = tend(subject_);
    reconcile::record_job({instance_cleanup_task, key_of(row_)}, done);
    return done;
  }
  status operator()(const orders::run_frozen& how) {
    std::vector<container> still;
    auto done = how.is_frozen ? freeze_all(how.others, still) : ok();
    if (done) done = how.meanwhile();
    for (const auto& c : still)
      if (drivers().processes->pid_of(c.id) != 0)
        if (auto goes_on = drivers().runtime_of(c).freeze(c, false); !goes_on && done)
          done = goes_on;
    return done;
  }
  status operator()(const orders::send& how) { return send_away(subject_, *how.parcel); }
  status operator()(const orders::leave&) {
    if (auto marked = note_if_lost(with_.data_dir, row_); !marked) return marked;
    // `muster undelete` goes by it, and a member that is lost soon after an arrival has none yet.
    const auto folder = container_directory(with_.data_dir, row_.head.id);
    log_index noted;
    const auto me = with_.acting();
    if (!me)
      return fail(errc::unavailable, "this server is not currently an active cluster member");
    const bool is_lost = ::access((folder + lost_name).c_str(), F_OK) == 0;
    if (is_lost && !read_last_record(folder)) note_record(*me->view, row_, folder, noted);
    if (const auto who = load_container_identity(folder);
        !is_lost && who && who->instance == row_.uuid && who->generation < row_.generation)
      MUSTER_TRY(mark_if_unreplicated(*me->view, row_, folder));
    MUSTER_TRY(discard_unrecorded_backups(*me->view, row_, with_.data_dir));
    return drivers().store->discard_outdated_files(box_);
  }
  status operator()(const orders::remake& how) { return remake(subject_, *how.wish); }
  status operator()(const orders::remove&) {
    const auto who = load_container_identity(container_directory(with_.data_dir, what_.key.id));
    if (drivers().processes->pid_of(what_.key.id) != 0)
      if (auto stopped = drivers().runtime_of(box_).stop(box_, true, 0); !stopped) return stopped;
    auto gone = drivers().store->remove(box_);
    if (!gone) return gone;
    settle();
    return who ? move_backup_to_trash(with_.data_dir,
                                      backups_directory(with_.data_dir, who->instance))
               : ok();
  }

  status run() {
    // The actor's own orders follow from records, which must not be old ones.
    if (what_.is_own)
      if (auto fresh = with_.readable(); !fresh) return fresh;
    const auto me = with_.acting();
    if (!me)
      return fail(errc::unavailable, "this server is not currently an active cluster member");
    const auto& view = me->view;
    self_ = me->self;
    const bool is_removal = std::holds_alternative<orders::remove>(what_.what);
    if (is_removal) {
      row_ = std::get<orders::remove>(what_.what).last;
    } else if (const auto* left = std::get_if<orders::leave>(&what_.what)) {
      row_ = left->last;
    } else {
      auto row = view->row<instance>(what_.key.project, what_.key.id);
      if (!row && what_.may_be_done && orders::is_one_of<orders::stop>(what_.what))
        return ok();  // it was ephemeral
      if (!row) return fail(errc::not_found, "Instance not found");
      if (row->owner != self_)
        return fail(errc::refused, "The instance was moved to another cluster member; try again");
      row_ = *std::move(row);
      if (awaits_promotion(row_) && !orders::is_one_of<orders::stop, orders::clean_up>(what_.what))
        return needs_promotion(row_);
    }
    box_ = container_of(*view, row_, with_.data_dir);
    drivers().store->restore_pool_link(box_);
    images_ = home_of(*view, row_.head.project, "images");
    if (is_of_another(box_) && is_removal) return ok();
    MUSTER_TRY(check_files_before(with_, what_, row_));
    if (is_of_another(box_) && !orders::is_one_of<orders::create, orders::start>(what_.what))
      return fail(errc::refused, "the instance's files are not on this member: the files in " +
                                     container_directory(with_.data_dir, row_.head.id) +
                                     " belong to another instance");
    if (auto ended = end_orphaned_init(); !ended) return ended;
    auto done = attach_before(with_, *me, what_, row_);
    if (done) done = std::visit(*this, what_.what);
    if (done) done = attach_after(with_, what_);
    if (box_.is_machine()) vms::update_vm_warnings(with_, row_, box_);
    return done;
  }

private:
  /// Starts a VM from the memory of the snapshot that was just restored.
  status resume_restored() {
    auto done = want(power::stopped);
    if (done) done = vms::record_saved_state(subject_, true);
    if (done) done = report(instance_status::stopped, "");
    const order next{what_.key, orders::start{false, true}, what_.who, what_.trace};
    if (done) done = work(with_, next).run();
    return done ? done
                : fail(done.error().code,
                       "The snapshot was restored, and the instance is stopped. " +
                           done.error().detail);
  }

  /// An instance whose monitor was killed counts as stopped, although its processes still run.
  /// They must be gone before an operation relies on that, for example to move the instance.
  status end_orphaned_init() {
    const auto run = load_run_mark(container_directory(with_.data_dir, row_.head.id));
    const bool is_orphaned = run && life_of(*run) == life::orphaned && !is_of_another(box_);
    return is_orphaned ? drivers().runtime_of(box_).clean_up(box_) : ok();
  }
  void set_restart_pending(bool is_pending) const {
    const auto file = pending_restart_file(with_.data_dir, row_.head.id);
    const auto init = std::to_string(with_.drivers.processes->pid_of(row_.head.id));
    if (!is_pending)
      ::unlink(file.c_str());
    else if (auto written = storage::write_passing_file(file, init); !written)
      with_.log("Failed to record the pending restart of " + row_.name + ": " +
                written.error().detail);
  }
  /// But for those that somebody has paused. @param still gets those that go on later
  status freeze_all(const std::vector<row_key>& others, std::vector<container>& still) {
    std::vector<instance> all{row_};
    const auto me = with_.acting();
    if (!me)
      return fail(errc::unavailable, "this server is not currently an active cluster member");
    for (const auto& key : others)
      if (auto row = me->view->row<instance>(key.project, key.id)) all.push_back(*std::move(row));
    for (const auto& row : all) {
      if (drivers().processes->pid_of(row.head.id) == 0 || row.wanted == power::frozen) continue;
      if (vms::is_halted(container_directory(with_.data_dir, row.head.id)))
        continue;  // in a move: only its record may let it go on
      still.push_back(container_of(*me->view, row, with_.data_dir));
      if (auto done = drivers().runtime_of(still.back()).freeze(still.back(), true); !done)
        return done;
    }
    return ok();
  }
  [[nodiscard]] status drop_arrived() const {
    const auto id = row_.head.id;
    const auto place = container_directory(with_.data_dir, id) + "/" + arrived_name;
    return ::access(place.c_str(), F_OK) == 0 ? move_tree_to_trash(with_.data_dir, id, arrived_name)
                                              : ok();
  }
  /// A machine that has come with its memory goes on. If it cannot, it is started like any other.
  bool wake_arrived() {
    if (row_.wanted == power::stopped ||
        !vms::has_incoming(container_directory(with_.data_dir, row_.head.id)))
      return false;
    const auto me = with_.acting();
    auto woken = me ? with_.admit(*me->view, row_)
                    : fail(errc::unavailable, "this server is not an active cluster member");
    if (woken) woken = attach_for_start(with_, *me, row_);
    if (woken) woken = drivers().runtime_of(box_).start(box_);
    if (!woken)
      with_.log("instance " + row_.name + " could not be resumed: " + woken.error().detail);
    return woken.ok();
  }

  /// A machine may stand still because another member is about to take it over. That member names
  /// the record as it was: after one more change it has done so, or never will.
  status call_off_move() {
    if (auto changed = want(row_.wanted, row_.resume); !changed) return changed;
    return check_still_owned();
  }
  [[nodiscard]] status check_still_owned() const {
    const auto me = with_.acting();
    const auto now = me ? me->view->row<instance>(row_.head.project, row_.head.id) : std::nullopt;
    if (now && now->generation == row_.generation) return ok();
    return fail(errc::refused, "The instance was moved to another cluster member; try again");
  }

  /// A copy has what its source has of it.
  status bring_image(const orders::create& how) {
    if (box_.is_machine() && (row_.carried != 0 || !row_.tree.empty())) return ok();  // it has all
    if (how.source) return drivers().store->provide_unpacked_image(box_, how.source->head.id);
    const auto unpacked = unpacked_directory(with_.data_dir, box_.pool, box_.image);
    const bool needs_no_file = row_.carried != 0 && ::access(unpacked.c_str(), F_OK) == 0;
    if (row_.image_fingerprint.empty() || needs_no_file) return ok();
    auto fetched = with_.fetch_image(images_, row_.image_fingerprint);
    return row_.carried == 0 && row_.tree.empty() ? fetched : ok();  // else it may be unpacked here
  }
  status begin() {
    const auto me = with_.acting();
    if (!me)
      return fail(errc::unavailable, "this server is not currently an active cluster member");
    MUSTER_TRY(await_former_lease(with_, row_, !what_.is_own));
    if (auto attached = attach_for_start(with_, *me, row_); !attached) return attached;
    if (auto may = with_.admit(*me->view, row_); !may) return may;
    hold_volumes();
    if (auto acquired = acquire_host_devices(with_, row_, false); !acquired) return acquired;
    keep_before_start(*me);
    if (auto has = take_addresses(); !has) return has;
    if (auto ruled = with_.await_nic_rules(row_); !ruled) return ruled;
    set_restart_pending(false);
    if (auto cleared = clear_ready_for_start(with_, key_of(row_)); !cleared) return cleared;
    const auto* asked = std::get_if<orders::start>(&what_.what);
    auto started = box_.is_machine()
                       ? vms::start_or_resume(subject_, asked ? asked->is_stateful : false)
                       : drivers().containers->start(box_);
    if (started && box_.is_machine()) vms::report_emulation(with_, *me, box_);
    if (started) record_initial_copies(with_, box_);
    return started;
  }
  /// One that the DHCP server of a bridge has lent to somebody else is given back for the next.
  status take_addresses() {
    for (;;) {
      if (auto has = take_leases(); !has) return has;
      const auto me = with_.acting();
      auto next = me ? me->view->row<instance>(row_.head.project, row_.head.id) : std::nullopt;
      const auto lent = next ? lent_to_another(*me->view, *next) : std::string{};
      if (lent.empty()) return ok();
      auto& note = next->config[state::lent_key];
      note += (note.empty() ? "" : ",") + lent;
      const auto noted = with_.write(replace_object{*next, next->head.modified}, {}, what_.trace);
      if (!noted) return noted.error();
      row_.config[state::lent_key] = note;
    }
  }
  /// Empty: none of its leases is, but those that it has noted.
  [[nodiscard]] std::string lent_to_another(const state_view& s, const instance& i) const {
    const auto noted = units::words(value_in(i.config, state::lent_key));
    for (const auto& r : box_.reservations) {
      if (r.address.empty() || std::count(noted.begin(), noted.end(), r.address) != 0 ||
          value_in(state::leases_of(s, i), r.device) != r.address ||
          host_net::netns(router_of(with_.data_dir, r.network)).exists())
        continue;
      for (const auto& [mac, address] : lent_addresses(with_.data_dir, r.network))
        if (address == r.address && mac != text_rules::lower(r.hwaddr)) return address;
    }
    return {};
  }
  /// A running instance keeps the addresses that it has by DHCP when its NIC becomes filtered.
  status note_held_addresses(const state_view& s) {
    auto next = s.row<instance>(row_.head.project, row_.head.id);
    if (!next || drivers().processes->pid_of(row_.head.id) == 0 ||
        s.only<cluster>()->level < levels::sixth)
      return ok();
    std::string held;
    const auto wanted = container_of(s, *next, with_.data_dir);
    for (const auto& r : wanted.reservations)
      if (const auto address =
              value_in(lent_addresses(with_.data_dir, r.network), text_rules::lower(r.hwaddr));
          r.address.empty() && !address.empty())
        held += (held.empty() ? "" : ",") + address;
    if (held.empty() || held == value_in(next->config, state::held_key)) return ok();
    next->config[state::held_key] = row_.config[state::held_key] = held;
    const auto noted = with_.write(replace_object{*next, next->head.modified}, {}, what_.trace);
    return noted ? ok() : status(noted.error());
  }
  /// Networks that are the same on all members give theirs by the log.
  status take_leases() {
    auto me = with_.acting();
    if (!me)
      return fail(errc::unavailable, "this server is not currently an active cluster member");
    if (!state::has_leases(*me->view, row_)) {
      if (auto noted = note_held_addresses(*me->view); !noted) return noted;
      const auto given = with_.write(lease_addresses{key_of(row_)}, what_.who, what_.trace);
      if (!given) return given.error();
      me = with_.acting();
    }
    if (me) box_ = container_of(*me->view, row_, with_.data_dir);
    return ok();
  }
  /// If its schedule says so, and once for all tries. It starts also if that fails.
  void keep_before_start(const acting_member& me) {
    if (what_.is_own && state::is_raised(*me.view, warning_type::start_failed, self_, key_of(row_)))
      return;
    auto due = start_snapshot(*me.view, row_, wall_ms());
    if (due && !*due) return;
    auto kept = due ? ok() : status(due.error());
    if (kept) kept = take_snapshot(subject_, **std::move(due));
    record_scheduled_snapshot(with_, key_of(row_), kept);
    if (!kept)
      with_.log("instance " + row_.name + ": failed to create a snapshot: " + kept.error().detail);
  }
  /// One that has just come is held to no size yet.
  void hold_volumes() { volumes::hold_volumes_of(state_of(with_), with_.data_dir, key_of(row_)); }
  /// It is wanted, and does not run: that stays so when it fails, and people are told why.
  status start_again(const char* action) {
    if (row_.wanted == power::stopped) return ok();
    if (is_out_of_service())
      return fail(errc::busy,
                  "this member is considered lost: another member may be starting the instance");
    auto started = begin();
    // An earlier build has started it, and did not note how it is found.
    if (started || drivers().processes->pid_of(row_.head.id) != 0) {
      settle();
      return report(instance_status::running, action);
    }
    if (row_.status != instance_status::stopped) (void)report(instance_status::stopped, "").ok();
    warn_of_failed_start(started.error());
    return started;
  }
  /// If the warning cannot be written, the next attempt raises it.
  void warn_of_failed_start(const failure& why) {
    (void)with_
        .write(raise_warning{warning_type::start_failed, self_, key_of(row_), why.detail,
                             severity::low, is_fault_of_host(box_, why)},
               {}, what_.trace)
        .ok();
  }
  /// Others may begin what ran here, until somebody restores this member.
  [[nodiscard]] bool is_out_of_service() const {
    const auto me = with_.acting();
    const auto own = me ? me->view->row<member>({}, {self_.value}) : std::nullopt;
    return !own || own->state == member_state::evacuated;
  }
  [[nodiscard]] bool is_member_evacuated() const {
    const auto me = with_.acting();
    const auto own = me ? me->view->row<member>({}, {self_.value}) : std::nullopt;
    return own && own->state == member_state::evacuated;
  }
  /// Nothing is wrong with it any more.
  void settle() {
    const auto me = with_.acting();
    if (!me) return;
    // A former owner of the instance may have raised the warning.
    for (const auto& w : me->view->referring<warning>(by_subject(key_of(row_))))
      if (w.status != warning_status::resolved &&
          (w.type == warning_type::start_failed || w.type == warning_type::instance_crashed))
        (void)with_.write(settle_warning{w.type, w.location, w.about}, {}, what_.trace).ok();
  }
  /// An ephemeral instance does not outlive its stop.
  status end_ephemeral() {
    note_last_record(with_, row_);
    auto erased = with_.write(erase_object{key_of(row_), {}}, what_.who, what_.trace);
    return erased ? drivers().store->remove(box_) : status(erased.error());
  }
  const instance_drivers& drivers() { return with_.drivers; }
  /// Removes the key that makes a move or an evacuation start the instance again.
  [[nodiscard]] status cancel_start_after_move() const {
    auto unmarked = row_;
    apply_move_event(unmarked, move_event::cancelled);
    const auto done =
        with_.write(replace_object{unmarked, row_.head.modified}, what_.who, what_.trace);
    return done ? ok() : status(done.error());
  }
  status want(power wanted, power resume = power::stopped, const string_map& keys = {}) {
    auto done =
        with_.write(want_instance{key_of(row_), wanted, {}, resume, keys}, what_.who, what_.trace);
    return done ? ok() : status(done.error());
  }
  status report(instance_status seen, const char* action) {
    auto done = with_.write(report_instance{key_of(row_), row_.generation, seen, action}, what_.who,
                            what_.trace);
    return done ? ok() : status(done.error());
  }

  const instances_settings& with_;
  const order& what_;
  member_id self_;
  project_id images_;  ///< where its image is
  instance row_;
  container box_;
  const subject subject_{with_, what_, row_, box_};
};

}  // namespace

status carry_out(const instances_settings& with, const order& what) {
  return work(with, what).run();
}

void note_last_record(const instances_settings& with, const instance& row) {
  const auto me = with.acting();
  log_index noted;
  if (me) note_record(*me->view, row, container_directory(with.data_dir, row.head.id), noted);
}

}  // namespace muster::instances
