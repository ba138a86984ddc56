#include "actors/fence/fence.hpp"

#include "actors/fence/lease.hpp"
#include "actors/fence/previous_run.hpp"
#include "actors/fence/watchdog_settings.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/host/process/process.hpp"
#include "actors/state/planned_stops.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/witnesses.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::fence {

namespace {

using std::chrono::milliseconds;
constexpr auto idle = milliseconds(1000);
constexpr std::uint64_t threshold_s_max = 1u << 31;

std::uint64_t number_at(const string_map& config, const char* key) {
  return units::number(value_in(config, key), threshold_s_max * 1000).value_or(0);
}

/// A suspension that has an end extends the lease. Any other suspension ends the lease.
std::uint64_t wanted_lease(const state_view& s) {
  const auto c = s.only<cluster>();
  if (!c || !c->enabled || (is_failover_suspended(s) && !suspension_end_ms(s))) return 0;
  return lease_ms(threshold_s(s));
}

member own_record(const acting_member& me) {
  return me.view->row<member>({}, {me.self.value}).value_or(member{});
}

std::uint64_t noted_lease(const acting_member& me) {
  return number_at(own_record(me).own_config, lease_key);
}

std::uint64_t suspension_left_ms(const state_view& s) {
  const auto ends_at_ms = suspension_end_ms(s).value_or(0);
  return ends_at_ms - std::min(ends_at_ms, wall_ms());
}

std::string lease_text(std::uint64_t ms) { return ms == 0 ? "" : std::to_string(ms); }

/// Returns the names of this member's protected instances that are meant to run.
std::string protected_names(const acting_member& me) {
  std::string names;
  for (const auto& i : me.view->referring<instance>(by_id(table::member, me.self)))
    if (is_fencing_confirmed(i) && i.wanted != power::stopped) {
      const auto in = project_name(*me.view, i.head.project);
      names += (names.empty() ? "" : ", ") + (in == default_project ? "" : in + "/") + i.name;
    }
  return names;
}

}  // namespace

status fence::open() {
  const std::lock_guard guard(lock_);
  if (board_) return ok();
  auto opened = guard_board::open(with_.data_dir);
  if (!opened) return opened.error();
  board_.emplace(*std::move(opened));
  return ok();
}

void fence::ensure_guard() {
  if (board_->has_guard()) return;
  auto begun = box::run(box::container_guard{with_.data_dir}, std::chrono::seconds(5));
  if (!begun)
    log_line(
        log_part::instances, log_level::error,
        "Failed to start the process that fences protected instances: " + begun.error().detail);
}

void fence::set_until(std::uint64_t ms) {
  const std::lock_guard guard(lock_);
  board_->set_until(ms);
}

/// Ends the guard. Only a guard can disarm the watchdog, so this function replaces a guard that was
/// killed.
void fence::release_guard() {
  set_until(0);
  const auto deadline = boot_clock_ms() + 3000;
  while (board_->watchdog().armed_device != 0) {
    if (boot_clock_ms() > deadline)
      return log_line(
          log_part::instances, log_level::error,
          "The guard process has not disarmed the watchdog, which will reset this server");
    ensure_guard();
    storage::pause(milliseconds(50), "the guard to disarm the watchdog");
  }
}

/// Passes the watchdog's settings to the guard, and its timeout to the leader. A write that fails
/// is repeated at the next look.
void fence::configure_watchdog(const acting_member& me) {
  const auto own = me.view->row<member>({}, {me.self.value}).value_or(member{}).own_config;
  const auto path = value_in(own, watchdog_device_key);
  auto& shared = board_->watchdog();
  shared.wanted_timeout_s = watchdog_timeout_s(own);
  shared.wanted_device = parse_watchdog_device(path).value_or(0);
  const auto timeout_ms =
      path.empty() ? 0 : 1000 * std::max(watchdog_timeout_s(own), shared.armed_timeout_s.load());
  if (timeout_ms != number_at(own, watchdog_key))
    (void)with_
        .write(set_config{
            {}, {}, me.self, {{watchdog_key, timeout_ms == 0 ? "" : std::to_string(timeout_ms)}}})
        .ok();
  // The guard opens the device only while it guards instances.
  const bool is_missing = !path.empty() && ::access(path.c_str(), F_OK) != 0;
  const auto error = is_missing ? ENOENT
                     : path.empty() || board_->containers().empty()
                         ? 0
                         : static_cast<int>(shared.error);
  const bool is_raised =
      state::is_raised(*me.view, warning_type::watchdog_unavailable, me.self, {});
  if (error != 0 && !is_raised)
    (void)with_
        .write(raise_warning{warning_type::watchdog_unavailable,
                             me.self,
                             {},
                             describe_watchdog_error(path, error),
                             severity::high})
        .ok();
  if (error == 0 && is_raised)
    (void)with_.write(settle_warning{warning_type::watchdog_unavailable, me.self, {}}).ok();
}

/// A guard is there from the first lease on, and told when there is none any more.
status fence::renew(const acting_member& me, std::uint64_t lease_ms) {
  const auto asked = boot_clock_ms();
  const auto fresh = with_.readable();
  if (fresh) set_until(std::max(asked + lease_ms, extended_until_ms_));
  if (!fresh && board_->until_ms() == 0 && noted_lease(me) != 0) set_until(1);
  ensure_guard();
  return fresh;
}

/// An instance is marked once it is guarded, and guarded for as long as it is marked.
void fence::mark(const acting_member& me) {
  auto others = update_guarded(me.self);
  const bool unmarks = std::ranges::any_of(others, is_fencing_confirmed);
  for (auto& i : others) {
    const auto before = i.head.modified;
    if (is_fencing_confirmed(i))
      i.config.erase(guarded_key);
    else
      i.config[guarded_key] = std::to_string(i.generation);
    (void)with_.write(replace_object{std::move(i), before}).ok();  // else at the next look
  }
  if (unmarks) update_guarded(me.self);  // the daemon may end before the next look
}

/// Tells the guard which instances to stop. Returns those whose mark has to change.
std::vector<instance> fence::update_guarded(member_id self) {
  std::vector<instance> mismatched;
  const std::lock_guard guard(lock_);
  const auto now = with_.acting();
  if (!now || guarded_at_ == std::pair(now->cluster, now->view->applied())) return mismatched;
  bool is_complete = true;
  std::set<object_id> guarded;
  for (auto& i : now->view->referring<instance>(by_id(table::member, self))) {
    const bool wants = wants_healing(*now->view, i);
    if (!wants && !is_fencing_confirmed(i)) continue;
    guarded.insert(i.head.id);
    if (wants && !board_->add(i.head.id))
      is_complete = false;
    else if (wants != is_fencing_confirmed(i))
      mismatched.push_back(std::move(i));
  }
  board_->keep_only(guarded);
  if (is_complete && mismatched.empty()) guarded_at_ = {now->cluster, now->view->applied()};
  return mismatched;
}

status fence::write_own_keys(member_id self, string_map changes) {
  return with_.write(set_config{{}, {}, self, std::move(changes)});
}

status fence::note_lease(member_id self, std::uint64_t lease_ms) {
  return write_own_keys(self, {{lease_key, lease_text(lease_ms)}});
}

/// The guard's deadline must fit the old record and the new record for as long as the outcome of
/// the write is unknown, so the deadline is lowered first and raised last.
status fence::extend_lease(const acting_member& me, std::uint64_t length_ms, string_map with_keys) {
  const auto until_ms = boot_clock_ms() + length_ms;
  extended_for_.reset();
  extended_until_ms_ = 0;
  set_until(std::min(board_->until_ms(), until_ms));
  with_keys.merge(keys_of(lease_extension{length_ms, wall_ms()}));
  MUSTER_TRY(write_own_keys(me.self, std::move(with_keys)));
  extended_until_ms_ = until_ms;
  set_until(until_ms);
  ensure_guard();
  return ok();
}

status fence::give_up_lease(member_id self, string_map with_keys) {
  with_keys[lease_key] = "";
  MUSTER_TRY(write_own_keys(self, std::move(with_keys)));
  if (is_armed()) release_guard();
  return ok();
}

/// Extends the lease beyond the end of a new suspension. After a suspension, the next renewal
/// shortens the lease.
void fence::follow_suspension(const acting_member& me, std::uint64_t lease_ms) {
  const auto ends_at_ms = suspension_end_ms(*me.view);
  if (ends_at_ms == extended_for_) return;
  extended_for_.reset();
  extended_until_ms_ = 0;
  if (ends_at_ms && extend_lease(me, suspension_left_ms(*me.view) + lease_ms, {}))
    extended_for_ = ends_at_ms;  // otherwise the next pass tries again
}

/// Erases the records of the previous stop and of an extension that the guard no longer has.
void fence::erase_ended_records(const acting_member& me) {
  const auto own = own_record(me).own_config;
  string_map changes;
  for (const auto* key : {stop_key, unsynced_key})
    if (own.contains(key)) changes[key] = "";
  if (own.contains(extension_key) && extended_until_ms_ == 0) changes[extension_key] = "";
  if (!changes.empty())
    ignore_error(write_own_keys(me.self, std::move(changes)), "the next pass tries again");
}

/// Maintains the time that the next run of the daemon reads with `previous_run_end_ms`. While
/// failover is off or suspended, instances run without a quorum, so the time proves nothing.
void fence::note_alive(const acting_member& me) {
  previous_run_end_ms(with_.data_dir);
  const bool has_leases = wanted_lease(*me.view) != 0 && !is_failover_suspended(*me.view);
  if ((!has_leases && !guard_board::exists_in(with_.data_dir)) || !open()) return;
  if (has_leases || board_->alive_at_ms() != 0) board_->set_alive_at(has_leases ? wall_ms() : 0);
}

/// Keeps the guard from stopping instances that no other member would recreate.
void fence::unguard_recreated(const acting_member& me) {
  const std::lock_guard guard(lock_);
  auto guarded = board_->containers();
  for (const auto& i : me.view->referring<instance>(by_id(table::member, me.self)))
    if (replica_policy_of(*me.view, i).healing == "recreate") guarded.erase(i.head.id);
  board_->keep_only(guarded);
}

/// Logs that the lease has expired or is back. The history gets the fence once a quorum is back.
void fence::report_lease(const acting_member& me, bool has_expired) {
  if (std::exchange(is_told_, has_expired) != has_expired) {
    if (has_expired && board_->until_ms() > 1) fenced_ = protected_names(me);  // 0, 1: no lease yet
    if (!fenced_.empty() && has_expired)
      log_line(log_part::instances, log_level::warning,
               "Fencing this member: its lease expired without a quorum, so its protected "
               "instances are stopped and may fail over: " +
                   fenced_);
  }
  if (has_expired || fenced_.empty()) return;
  const auto message = "the member fenced itself and stopped: " + fenced_;
  // A write that fails is repeated at the next look.
  if (with_.write(raise_warning{
          warning_type::instances_fenced, me.self, {}, message, severity::moderate}) &&
      with_.write(settle_warning{warning_type::instances_fenced, me.self, {}}))
    fenced_.clear();
}

/// Logs a fence that happened while no daemon ran. `report_lease` reports all others.
void fence::report_earlier_fence(const acting_member& me) {
  const bool has_fenced = board_->take_unseen_end();
  if (std::exchange(has_looked_, true) || !has_fenced) return;
  fenced_ = protected_names(me);
  is_told_ = true;
  if (!fenced_.empty())
    log_line(log_part::instances, log_level::warning,
             "This member was fenced: its lease expired while musterd was not running, so its "
             "protected instances were stopped: " +
                 fenced_);
}

/// The guard may be from an earlier run of the daemon, so its file may not be open yet.
bool fence::is_armed() {
  if (!guard_board::exists_in(with_.data_dir)) return false;
  if (auto opened = open(); !opened) {
    log_line(log_part::instances, log_level::error, opened.error().detail);
    return false;
  }
  return board_->until_ms() != 0;
}

/// Ends the guard if failover is off. After a restart the local records may be outdated, so a
/// quorum confirms them first.
void fence::disarm_unneeded_guard() {
  if (!is_armed() || !with_.readable()) return;
  const auto me = with_.acting();
  if (me && wanted_lease(*me->view) == 0 && noted_lease(*me) == 0) release_guard();
}

/// The lease is never longer than what is noted: the leader counts with that.
milliseconds fence::turn() {
  if (stands_down_) return idle;
  const auto me = with_.acting();
  if (me) note_alive(*me);
  if (!me || is_witness(*me->view, me->self)) return idle;
  const auto wanted = wanted_lease(*me->view);
  const auto noted = noted_lease(*me);
  if (wanted == 0 && noted == 0) {
    if (state::is_raised(*me->view, warning_type::watchdog_unavailable, me->self, {}))
      (void)with_.write(settle_warning{warning_type::watchdog_unavailable, me->self, {}})
          .ok();  // or at the next look

    disarm_unneeded_guard();
    extended_for_.reset();
    extended_until_ms_ = 0;
    if (!is_armed()) erase_ended_records(*me);
    return idle;
  }
  if (auto opened = open(); !opened) {
    log_line(log_part::instances, log_level::error, opened.error().detail);
    return idle;
  }
  const auto lease = wanted == 0 || noted == 0 ? std::max(wanted, noted) : std::min(wanted, noted);
  report_earlier_fence(*me);
  follow_suspension(*me, lease);
  const auto renewed = renew(*me, lease);
  report_lease(*me, boot_clock_ms() >= board_->until_ms());
  // A guard that was killed must be replaced before the watchdog's timeout. A newly protected
  // instance should not wait for a quarter of a long lease.
  const auto longest = [&] { return board_->watchdog().wanted_device != 0 ? idle : 5 * idle; };
  if (!renewed) return std::min(milliseconds(lease / 16), longest());
  configure_watchdog(*me);
  mark(*me);
  erase_ended_records(*me);
  // A write that fails is repeated at the next look.
  if (wanted != noted && note_lease(me->self, wanted) && wanted == 0) disarm_unneeded_guard();
  return std::min(milliseconds(lease / 4), longest());
}

storage::resource_lock fence::lock_turn() const {
  return {storage::lock_kind::fence, with_.data_dir, storage::program_lock_timeout};
}

milliseconds fence::look() {
  const auto one = lock_turn();
  return one ? turn() : idle;
}

status fence::admit(const state_view& s, const instance& i) {
  // The record of a planned stop would delay the instance's failover, and would hide its loss.
  const auto has_stop_record = [&](const state_view& in) {
    return in.row<member>({}, {i.owner.value}).value_or(member{}).own_config.contains(stop_key);
  };
  if ((!i.holders.empty() || wants_healing(s, i)) && has_stop_record(s)) {
    (void)look();
    if (const auto me = with_.acting(); !me || has_stop_record(*me->view))
      return fail(errc::unavailable,
                  "this member is shutting down, or has not reached a quorum since its last stop");
  }
  if ((!wants_healing(s, i) && !is_fencing_confirmed(i)) || wanted_lease(s) == 0) return ok();
  if (auto opened = open(); !opened) return opened;
  {
    const std::lock_guard guard(lock_);
    guarded_at_ = {};
    if (auto added = board_->add(i.head.id); !added) return added;
  }
  if (stands_down_) return fail(errc::unavailable, "this member is shutting down");
  // The guard may have been killed, or the actor may be starting it for the first lease.
  if (boot_clock_ms() >= board_->until_ms() || !board_->has_guard()) (void)look();
  if (boot_clock_ms() < board_->until_ms() && board_->has_guard()) {
    if (!is_fencing_confirmed(i)) confirm_fencing(key_of(i));
    return ok();
  }
  if (boot_clock_ms() < board_->until_ms())
    return fail(errc::unavailable,
                "the instance is protected by failover, and the guard process does not start on "
                "this member: run muster doctor");
  return fail(errc::unavailable,
              "the instance is protected by failover, and this member has had no recent contact "
              "with a quorum, so another member may be starting it");
}

/// Marks an instance before its first start, so that it is protected when `incus launch` returns.
void fence::confirm_fencing(const row_key& of) {
  constexpr int attempts_max = 3;  // the next pass marks the instance otherwise
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    const auto me = with_.acting();
    auto i = me ? me->view->row<instance>(of.project, of.id) : std::nullopt;
    if (!i || i->owner != me->self || is_fencing_confirmed(*i) || !wants_healing(*me->view, *i))
      return;
    const auto before = i->head.modified;
    i->config[guarded_key] = std::to_string(i->generation);
    const auto marked = with_.write(replace_object{*std::move(i), before});
    if (marked || marked.error().code != errc::changed) return;
  }
}

status fence::stand_down() {
  stands_down_ = true;
  const auto one = lock_turn();  // no pass renews the lease after this
  MUSTER_TRY(one);
  const auto me = with_.acting();
  if (!me || has_stood_down_ || (noted_lease(*me) == 0 && !is_armed())) return ok();
  const auto& s = *me->view;
  const bool recreates = may_recreate_without_loss_of_member(s);
  auto record = keys_of(planned_stop{
      recreates ? stop_kind::daemon : stop_kind::daemon_without_recreation, wall_ms()});
  const auto grace = grace_s(s);
  const auto lease = wanted_lease(s);
  if (!supports(s, feature::planned_stops)) {
    MUSTER_TRY(give_up_lease(me->self, {}));
  } else if (!grace || lease == 0) {
    MUSTER_TRY(give_up_lease(me->self, std::move(record)));
  } else {
    MUSTER_TRY(open());
    update_guarded(me->self);
    const auto length_ms = std::max(lease_ms(*grace), suspension_left_ms(s) + lease);
    MUSTER_TRY(extend_lease(*me, length_ms, std::move(record)));
    if (!recreates) unguard_recreated(*me);
    if (board_->containers().empty()) release_guard();
  }
  has_stood_down_ = true;
  return ok();
}

status fence::record_stopped_instances(const std::set<object_id>& unsynced) {
  MUSTER_ENSURE(stands_down_, "no instance starts after the record");
  const auto one = lock_turn();
  MUSTER_TRY(one);
  const auto me = with_.acting();
  if (!me || !supports(*me->view, feature::planned_stops)) return ok();
  // Nothing is left to fence, whether or not the record is written.
  if (is_armed()) release_guard();
  auto record = keys_of(planned_stop{stop_kind::instances, wall_ms(), unsynced});
  record[extension_key] = "";
  record[lease_key] = lease_text(wanted_lease(*me->view));
  MUSTER_TRY(write_own_keys(me->self, std::move(record)));
  has_stood_down_ = true;
  return ok();
}

status fence::check_suspended() {
  const auto one = lock_turn();
  MUSTER_TRY(one);
  turn();
  const auto me = with_.acting();
  if (!is_armed()) return ok();
  if (!me || !extended_for_ || extended_for_ != suspension_end_ms(*me->view))
    return fail(errc::unavailable, "the member has not changed its lease: repeat the command");
  if (suspension_left_ms(*me->view) == 0)
    return fail(errc::refused,
                "the member's clock is past the end of the suspension: set the clock");
  return ok();
}

bool fence::has_expired_lease() { return is_armed() && boot_clock_ms() >= board_->until_ms(); }

std::uint64_t fence::ends() {
  const std::lock_guard guard(lock_);
  return board_ ? board_->ends() : 0;
}

}  // namespace muster::fence
