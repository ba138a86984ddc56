#include "actors/fence/fence.hpp"

#include "actors/fence/lease.hpp"
#include "actors/fence/watchdog_settings.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/host/process/process.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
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

std::uint64_t wanted_lease(const state_view& s) {
  const auto c = s.only<cluster>();
  if (!c || !c->enabled || is_failover_suspended(s)) return 0;
  return lease_ms(number_at(s.only<server_config>().value_or(server_config{}).config,
                            "cluster.healing_threshold"));
}

std::uint64_t noted_lease(const acting_member& me) {
  const auto own = me.view->row<member>({}, {me.self.value});
  return own ? number_at(own->own_config, lease_key) : 0;
}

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
  if (fresh) set_until(asked + lease_ms);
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

status fence::note_lease(member_id self, std::uint64_t lease_ms) {
  set_config change;
  change.own_of = self;
  change.own_changes[lease_key] = lease_ms == 0 ? "" : std::to_string(lease_ms);
  return with_.write(std::move(change));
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
  if (!me || is_witness(*me->view, me->self)) return idle;
  const auto wanted = wanted_lease(*me->view);
  const auto noted = noted_lease(*me);
  if (wanted == 0 && noted == 0) {
    if (state::is_raised(*me->view, warning_type::watchdog_unavailable, me->self, {}))
      (void)with_.write(settle_warning{warning_type::watchdog_unavailable, me->self, {}})
          .ok();  // or at the next look

    disarm_unneeded_guard();
    return idle;
  }
  if (auto opened = open(); !opened) {
    log_line(log_part::instances, log_level::error, opened.error().detail);
    return idle;
  }
  const auto lease = wanted == 0 || noted == 0 ? std::max(wanted, noted) : std::min(wanted, noted);
  report_earlier_fence(*me);
  const auto renewed = renew(*me, lease);
  report_lease(*me, boot_clock_ms() >= board_->until_ms());
  // A guard that was killed must be replaced before the watchdog's timeout. A newly protected
  // instance should not wait for a quarter of a long lease.
  const auto longest = [&] { return board_->watchdog().wanted_device != 0 ? idle : 5 * idle; };
  if (!renewed) return std::min(milliseconds(lease / 16), longest());
  configure_watchdog(*me);
  mark(*me);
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
  if ((!wants_healing(s, i) && !is_fencing_confirmed(i)) || wanted_lease(s) == 0) return ok();
  if (auto opened = open(); !opened) return opened;
  {
    const std::lock_guard guard(lock_);
    guarded_at_ = {};
    if (auto added = board_->add(i.head.id); !added) return added;
  }
  // The guard may have been killed, or the actor may be starting it for the first lease.
  if (boot_clock_ms() >= board_->until_ms() || !board_->has_guard()) (void)look();
  if (boot_clock_ms() < board_->until_ms() && board_->has_guard()) return ok();
  return fail(errc::unavailable,
              "the instance is protected by failover, and this member has had no recent contact "
              "with a quorum, so another member may be starting it");
}

void fence::stand_down() {
  stands_down_ = true;
  const auto one = lock_turn();  // no look notes a lease again behind this
  if (!one)
    return log_line(log_part::instances, log_level::error,
                    "Failed to give up this member's lease: " + one.error().detail);
  const auto me = with_.acting();
  if (!me || (noted_lease(*me) == 0 && !is_armed())) return;
  if (!note_lease(me->self, 0)) return;  // it may be lost for the others: the guard stays
  if (is_armed()) release_guard();
}

bool fence::has_expired_lease() { return is_armed() && boot_clock_ms() >= board_->until_ms(); }

std::uint64_t fence::ends() {
  const std::lock_guard guard(lock_);
  return board_ ? board_->ends() : 0;
}

}  // namespace muster::fence
