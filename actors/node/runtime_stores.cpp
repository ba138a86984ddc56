#include "actors/node/recovery/restore.hpp"
#include "actors/node/runtime.hpp"
#include "actors/node/stores/damage_tracker.hpp"
#include "actors/node/stores/known_members.hpp"
#include "actors/node/stores/member_stores.hpp"
#include "actors/state/apply.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/condemned.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/watched_object.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/snapshots/snapshot_files.hpp"

/// The part of `runtime` that opens the Raft log and the state, and follows their repair.
namespace muster::node {

status runtime::open_stores() {
  auto stores = open_member_stores(with_.data_dir, with_.who, with_.env);
  MUSTER_TRY(stores);
  auto watched = storage::share_watched(std::move(stores->log));
  log_ = std::move(watched.object);
  log_life_ = std::move(watched.life);
  holder_ = std::make_shared<state::state_holder>(std::move(stores->state));
  MUSTER_TRY(storage::drop_replaced(with_.data_dir));
  mark_ = stores->mark;
  log_->report_syncs([mark = mark_](storage::log_position end) { mark->store_synced(end); });
  log_matches_mark_ = stores->matches_mark;
  known_members_.publish(load_known_members(with_.data_dir, with_.who));
  const bool is_state_lost = stores->plan.is_state_lost;
  damage_ = std::make_shared<damage_tracker>(with_.data_dir, with_.who.member, *stores);

  start_ = std::move(stores->plan.start);
  start_.condemned = is_state_lost || storage::is_condemned(with_.data_dir);
  if (start_.condemned && !is_state_lost) with_.show_standing(true);
  const auto last = mark_->read();
  start_.committed = raft::committed_by(start_, last.index, last.term);
  if (!start_.condemned && !damage_->is_damaged() && start_.committed > start_.applied)
    replays_to_ = start_.committed;
  const bool is_marked = last.index && last.index >= start_.applied;
  acted_on_ = is_marked || start_.entries.empty() ? last.index : start_.entries.back().index;
  began_new_ = !damage_->is_damaged() && start_.snapshot.index == log_index{} &&
               start_.entries.size() == 1 &&
               start_.entries[0].kind == raft::entry_kind::configuration;
  return stores->plan.log_begins_anew ? log_->write(std::nullopt, start_.snapshot, {}) : ok();
}

void runtime::connect_repair(raft::driver_settings& drive) {
  drive.repairs_lost_entries = !log_matches_mark_;
  drive.describe_damage = [this] { return damage_->repair_notice(); };
  drive.has_reached_request = [this](const request_id& id) {
    return state::has_reached_request(*view(), id);
  };
  drive.show_repair = [this](bool is_repairing) {
    damage_->set_repairing(is_repairing);
    with_.show_damage();
  };
  drive.show_standing = [this](bool is_condemned) {
    if (!damage_->end_state_loss())
      with_.show_standing(is_condemned);
    else if (!damage_->is_damaged())
      with_.show_damage();
    if (!is_condemned) report_replaced_state();
  };
}

/// Runs in the applier, before a snapshot replaces a diverged or lost state.
status runtime::keep_replaced_state() {
  const auto index = view()->applied();
  if (damage_->is_state_lost() || !index) return damage_->record_replacement_of_lost_state();
  const auto file = with_.data_dir + paths::diverged_state + std::to_string(index.value);
  const auto pair = pair_to_keep(with_.data_dir);
  auto kept = pair ? write_backup(file, *pair) : pair.error();
  // The other state may lack the records of this member's files.
  if (kept) kept = storage::begin_new_lineage(with_.data_dir);
  if (kept) kept = damage_->record_replacement_of_diverged_state(file);
  if (kept) return ok();
  return fail(kept.error().code, "Failed to keep the diverged state in " + file +
                                     ", so that state is not replaced yet: " + kept.error().detail +
                                     ". Check the disk and its free space");
}

void runtime::report_replaced_state() {
  auto warning = damage_->begin_report();
  if (!warning) return;
  begin_write(*std::move(warning), {}, "repair", clock::now() + limits::write_deadline,
              [damage = damage_](const result<outcome>& done) { damage->end_report(done.ok()); });
}

std::vector<member> runtime::members() const {
  return newest_members(*view(), *known_members_.load());
}

/// The caller holds `peers_lock_`.
void runtime::store_known_members() {
  auto known = *known_members_.load();
  warn_on_error(update_known_members(with_.data_dir, with_.who, *view(), known),
                "Failed to store the list of members, which a repair of the cluster state needs");
  known_members_.publish(std::move(known));
}

}  // namespace muster::node
