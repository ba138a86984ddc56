#include "actors/workflows/recovery/rollback_resolver.hpp"

#include "actors/instances/recovery/file_comparison.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/replicas/calls.hpp"
#include "actors/replicas/replica_checks.hpp"
#include "actors/state/commands/file_positions.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/members/healing.hpp"
#include "actors/workflows/recovery/accepted_files.hpp"
#include "actors/workflows/recovery/offered_replicas.hpp"
#include "actors/workflows/recovery/recover_files.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/only_copies.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/replica_policy.hpp"
#include "storage/owners/hanging_pools.hpp"
#include "storage/owners/provenance.hpp"

#include <algorithm>
#include <ranges>
#include <set>

namespace muster::workflows {

namespace {

/// Returns whether the instance or one of its volumes has the fault.
bool has_file_fault(const state_view& s, const instance& i, file_fault fault) {
  return fault_of(s, i) == fault || std::ranges::any_of(volumes_of(s, i), [&](const auto& v) {
           return fault_of(s, v.row) == fault;
         });
}

/// Returns the messages of the warnings about the instance and its volumes that name both states.
std::string set_back_messages(const state_view& s, const instance& i) {
  std::vector<row_key> keys{key_of(i)};
  for (const auto& v : volumes_of(s, i)) keys.push_back(key_of(v.row));
  std::string text;
  for (const auto& key : keys)
    for (const auto& w : s.referring<warning>(by_subject(key)))
      if (w.type == warning_type::files_set_back && w.status != warning_status::resolved)
        text += w.message + ". ";
  return text;
}

status continue_from_files(const context& ctx, const state_view& s, const instance& i) {
  const auto by = internal_caller("rollback");
  const auto alone = begin_recovery();
  MUSTER_TRY(alone);
  const auto accepted = accept_own_files(ctx, by, key_of(i), replica_rank::kept);
  const auto now = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
  if (accepted || (now && now->generation != i.generation))
    MUSTER_TRY(ctx.submit(
        by, raise_warning{warning_type::rolled_back, i.owner, key_of(i),
                          set_back_messages(s, i) + "The instance has continued from these files",
                          severity::high, true}));
  return accepted;
}

bool is_recorded_as_down(const state_view& s, member_id id) {
  return s.row<member_standing>({}, {id.value}).value_or(member_standing{}).is_offline;
}

/// Returns whether another member may have files that are later than `generation`, from a move in
/// the lost part of the records. That member then continues. A member that is starting is waited
/// for.
/// @errors errc::unavailable: an online member has not said which files it has
result<bool> may_have_moved(const context& ctx, const state_view& s, const instance& i,
                            std::uint64_t generation) {
  std::vector<member> asked;
  for (auto& m : s.all<member>()) {
    if (m.id() == ctx.server().self() || m.is_witness || is_lost(m)) continue;
    if (ctx.online().contains(m.id()))
      asked.push_back(std::move(m));
    else if (has_lost_files(s, i) && !is_recorded_as_down(s, m.id()))
      return true;
  }
  const auto said = ctx.peers().query_each(
      asked, [&](const member&) { return replicas::calls::find_later_files{rpc::ref_of(i)}; },
      std::chrono::seconds(2));
  if (std::ranges::any_of(said,
                          [&](const auto& one) { return one && one->generation > generation; }))
    return true;
  for (const auto& [m, reply] : std::views::zip(asked, said))
    if (!reply)
      return fail(errc::unavailable,
                  "member " + in_quotes(m.name) +
                      " may have later files, and has not answered: " + reply.error().detail);
  return false;
}

/// Takes over a held instance that had moved to this member before the records were set back.
status continue_after_lost_move(const context& ctx, const instance& held) {
  const auto find = [&](const instance& i) {
    return instances::find_files_after_lost_move(i, ctx.server().self(), ctx.server().data_dir());
  };
  if (!find(held)) return ok();
  fault_point("rollback.before_lost_move");
  const auto alone = begin_recovery();
  MUSTER_TRY(alone);
  const auto read = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(read);
  const auto i = read->state->row<instance>(held.head.project, held.head.id);
  const auto found = i && state::may_yield_to_replica(*read->state, *i) ? find(*i) : std::nullopt;
  if (!found || position_of(*read->state, *i).value_or(file_position{}).has_diverged) return ok();
  const auto has_moved_on = may_have_moved(ctx, *read->state, *i, found->who.generation);
  MUSTER_TRY(has_moved_on);
  if (*has_moved_on) return ok();
  const auto by = internal_caller("rollback");
  MUSTER_TRY(accept_found_files(ctx, by, *i, *found, replica_rank::kept));
  MUSTER_TRY(ctx.submit(
      by, raise_warning{warning_type::rolled_back, ctx.server().self(), key_of(*i),
                        "The cluster's records were set back to a time before the instance moved. "
                        "The instance has continued from its files in " +
                            found->folder,
                        severity::high, true}));
  return ok();
}

/// Lets a held instance continue from its newest copy. Does nothing while that copy is unknown, or
/// if an operator has to choose.
status resolve_rollback(const context& ctx, const instance& held) {
  if (held.owner != ctx.server().self()) return continue_after_lost_move(ctx, held);
  const auto before = ctx.server().local_view();
  const bool has_files = !has_lost_files(*before, held);
  const auto unasked =
      has_files ? replicas::compare_reachable_replicas(ctx, held) : std::vector<member_id>{};
  MUSTER_TRY(unasked);
  const auto read = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(read);
  const auto& s = *read->state;
  const auto i = s.row<instance>(held.head.project, held.head.id);
  if (!i || i->generation != held.generation || check_nothing_held(s, *i)) return ok();
  const auto recorded = position_of(s, *i).value_or(file_position{});
  const bool is_ahead = has_file_fault(s, *i, file_fault::newer);
  const auto own = instances::find_files_after_lost_move(*i, i->owner, ctx.server().data_dir());
  const auto has_moved = may_have_moved(ctx, s, *i, own ? own->who.generation : i->generation);
  MUSTER_TRY(has_moved);
  if (*has_moved) return ok();
  if (!recorded.newer_replicas.empty())
    return recorded.has_diverged || is_ahead
               ? ok()
               : promote_newest_replica(ctx, *i, recorded.newer_replicas);
  if (!is_ahead && has_file_fault(s, *i, file_fault::missing))
    return promote_newest_replica(ctx, *i, i->holders);
  // A member that is starting, too, may have a newer replica.
  const auto is_down = [&](member_id id) { return is_recorded_as_down(s, id); };
  if (!is_ahead &&
      (!has_file_fault(s, *i, file_fault::older) || !std::ranges::all_of(*unasked, is_down)))
    return ok();
  return continue_from_files(ctx, s, *i);
}

std::vector<instance> protected_and_held(const state_view& s) {
  const auto is_about_files = [&](const warning& w) {
    return w.status != warning_status::resolved &&
           (w.type == warning_type::files_set_back || w.type == warning_type::files_missing ||
            w.type == warning_type::replica_is_newer);
  };
  std::set<member_id> owners;
  for (const auto& w : s.all<warning>())
    if (is_about_files(w)) owners.insert(w.location);
  std::vector<instance> all;
  if (owners.empty() || fence::is_failover_suspended(s)) return all;
  for (const auto owner : owners)
    for (auto& i : s.referring<instance>(by_id(table::member, owner)))
      if (i.owner == owner && !awaits_promotion(i) && i.status != instance_status::error &&
          !check_nothing_held(s, i) && !replica_policy_of(s, i).healing.empty())
        all.push_back(std::move(i));
  return all;
}

/// Returns the titles of the files that `incus admin recover` would offer, except the directories
/// that a cleanup or a move in progress will handle.
std::vector<std::string> unlisted_files(const acting_member& me, const std::string& data_dir) {
  std::vector<std::string> all;
  for (const auto& one : instances::find_lost(*me.view, data_dir)) {
    const auto* i = std::get_if<instance>(&one.was.row);
    const auto rows = me.view->referring<instance>(by_uuid(i ? i->uuid : ""));
    const bool has_other_files = !rows.empty() && rows.front().status != instance_status::error &&
                                 !instances::is_branch_set_aside(one);
    if (!has_other_files && !held_record_for(*me.view, me.self, one) &&
        !storage::is_created_here(data_dir, one.folder, one.who.birth))
      all.push_back(instances::inventory_title(one.was.in, one.was.row));
  }
  for (const auto& one : find_offered_replicas(*me.view, me.self, data_dir))
    if (one.records)
      all.push_back("replica of " + instances::inventory_title(one.records->in, one.records->row));
    else
      all.push_back("replica in " + one.store);
  std::ranges::sort(all);
  return all;
}

/// Holds an instance for the later files in `branch`, or sets these files aside if the instance has
/// continued without them.
status report_branch(const context& ctx, const state_view& s, const instance& i,
                     const instances::lost_one& branch) {
  const auto& data_dir = ctx.server().data_dir();
  // A recorded operation has replaced the files, and has been reported.
  if (branch.who.generation <= i.generation) return instances::set_branch_aside(branch, data_dir);
  const auto by = internal_caller("rollback");
  const auto here = ctx.server().name();
  const auto cause =
      "The cluster's records were set back to a time before the instance continued on " + here;
  const auto command = "run \"incus admin recover\" on " + here;
  if (i.status == instance_status::stopped &&
      i.head.modified_ms <= head_of(branch.was.row).modified_ms) {
    MUSTER_TRY(ctx.submit(
        by, note_newer_replica{key_of(i), lineage_of(i), ctx.server().self(), false,
                               cause + ". To continue from those later files, " + command}));
    return ok();
  }
  const auto owner = s.row<member>({}, {i.owner.value}).value_or(member{}).name;
  MUSTER_TRY(
      ctx.submit(by, raise_warning{warning_type::rolled_back, ctx.server().self(), key_of(i),
                                   cause + ". The instance has used its older files on " + owner +
                                       " since. To get the later files as a copy, " + command,
                                   severity::high, true}));
  return instances::set_branch_aside(branch, data_dir);
}

/// Reports each abandoned directory that two consecutive passes have found. The delay lets an
/// owner that has just started notice the rollback. Returns the directories for the next pass.
std::set<std::string> set_branches_aside(const context& ctx, const std::set<std::string>& before) {
  const auto& data_dir = ctx.server().data_dir();
  const auto me =
      before.empty() || ctx.server().wait_readable() ? ctx.server().acting() : std::nullopt;
  if (!me) return before;
  std::set<std::string> left;
  for (const auto& branch : instances::find_abandoned_branches(*me->view, me->self, data_dir)) {
    const auto& was = head_of(branch.was.row);
    const auto rows = me->view->referring<instance>(by_id(table::instance, was.id));
    if (!ctx.online().contains(rows.front().owner)) continue;
    if (!before.contains(branch.folder))
      left.insert(branch.folder);
    else
      reconcile::record_job({"set aside the files in " + branch.folder},
                            report_branch(ctx, *me->view, rows.front(), branch));
  }
  return left;
}

}  // namespace

status report_abandoned_branches(const context& ctx) {
  const auto read = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(read);
  const auto& s = *read->state;
  if (!supports(s, feature::surviving_disks)) return ok();
  for (const auto& branch :
       instances::find_abandoned_branches(s, ctx.server().self(), ctx.server().data_dir())) {
    const auto i =
        s.referring<instance>(by_id(table::instance, head_of(branch.was.row).id)).front();
    if (ctx.online().contains(i.owner)) MUSTER_TRY(report_branch(ctx, s, i, branch));
  }
  return ok();
}

periodic_settings make_rollback_resolver(const context& ctx, raft::stop_member stop) {
  const auto pass = [&ctx]() -> std::chrono::milliseconds {
    const auto me = ctx.server().acting();
    bool has_failed = false;
    for (const auto& i : me ? protected_and_held(*me->view) : std::vector<instance>{}) {
      const auto done = resolve_rollback(ctx, i);
      reconcile::record_job({"continue after a rollback", key_of(i)}, done);
      has_failed = has_failed || !done;
    }
    return std::chrono::seconds(has_failed ? 5 : 1);
  };
  return {"rollbacks", pass, std::move(stop)};
}

periodic_settings make_unlisted_files_warning(const context& ctx, raft::stop_member stop) {
  const auto pass = [&ctx, last = std::make_shared<std::vector<std::string>>(),
                     branches = std::make_shared<std::set<std::string>>()] {
    constexpr std::chrono::milliseconds soon{5000};
    const auto& data_dir = ctx.server().data_dir();
    const auto me = ctx.server().acting();
    if (!me || !supports(*me->view, feature::surviving_disks) ||
        !storage::hanging_pools(data_dir).empty())
      return soon;
    *branches = set_branches_aside(ctx, *branches);
    if (!branches->empty()) return 2 * soon;
    const auto found = unlisted_files(*me, data_dir);
    if (std::exchange(*last, found) != found) return soon;  // an operation may be under way
    const auto text = "These have no record, or a record without files: " + listed_names(found);
    const bool is_known = std::ranges::any_of(me->view->all<warning>(), [&](const warning& w) {
      return w.type == warning_type::files_unlisted && w.location == me->self &&
             w.status != warning_status::resolved && text.starts_with(w.message);
    });
    const auto by = internal_caller("recovery");
    if (!found.empty() && !is_known)
      ignore_error(ctx.submit(by, raise_warning{warning_type::files_unlisted, me->self, {}, text}),
                   "the next pass finds the same files");
    if (found.empty() && state::is_raised(*me->view, warning_type::files_unlisted, me->self, {}))
      ignore_error(ctx.submit(by, settle_warning{warning_type::files_unlisted, me->self, {}}),
                   "the next pass finds the same warning");
    return found.empty() ? 6 * soon : 2 * soon;
  };
  return {"unlisted files", pass, std::move(stop)};
}

}  // namespace muster::workflows
