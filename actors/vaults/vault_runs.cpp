#include "actors/vaults/vault_runs.hpp"

#include "actors/rpc/parallel.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/vaults/restoring.hpp"
#include "actors/vaults/saving.hpp"
#include "actors/vaults/vault_expiry.hpp"
#include "actors/vaults/vault_work.hpp"
#include "actors/workflows/staging_directory.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/channel.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

constexpr std::size_t savers_at_once = 8;

void warn_of_vault(const context& ctx, const caller& by, const vault& v, const char* type,
                   const std::string& why, severity level = severity::high) {
  if (!why.empty())
    warn_on_error(ctx.submit(by, raise_warning{type, {}, key_of(v), why, level}),
                  "Failed to raise a warning for vault " + v.name + " (" + why + ")");
  else if (state::is_raised(*ctx.server().local_view(), type, {}, key_of(v)))
    ignore_error(ctx.submit(by, settle_warning{type, {}, key_of(v)}),
                 "the next successful run resolves the warning");
}

class vault_run {
public:
  vault_run(const context& ctx, const vault_job& job, vault v, vault_plan plan, bool is_requested)
      : ctx_(ctx),
        job_(job),
        by_(job.by()),
        v_(std::move(v)),
        plan_(std::move(plan)),
        is_asked_(is_requested) {}

  /// Backs up all instances and volumes that are due, then prunes old backups. The cluster state is
  /// saved last, because it describes what the vault holds.
  status run() {
    if (const auto there = job_.open(v_).open(); !there) {
      record_problem(there.error().detail);
      return end();
    }
    const auto s = ctx_.server().local_view();
    for (const auto& name : missing_names(*s, plan_))
      record_problem("there is no " + name + ": muster vault set " + v_.name +
                     " changes what the vault backs up");
    const auto all = subjects_of(*s, plan_);
    delete_outdated_status_records(ctx_, by_, *s, v_, all);
    std::atomic<std::size_t> begun = 0;
    std::map<member_id, std::vector<vault_subject>> of_members;
    for (const auto& one : all) of_members[one.owner].push_back(one);
    rpc::run_in_parallel("backups of a member", of_members.size(), savers_at_once, [&] {
      return [&](std::size_t n) {
        for (const auto& one : std::next(of_members.begin(), static_cast<long>(n))->second) {
          if (!is_leader_with_quorum(ctx_) || !job_.check()) return;
          job_.progress("Saving " + one.shown, ++begun, all.size());
          save_wherever_it_is(one);
        }
      };
    });
    if (!is_leader_with_quorum(ctx_))
      return fail(
          errc::unknown_outcome,
          "the cluster leader has changed; the new leader continues the backup when it is due");
    if (const auto wanted = job_.check(); !wanted) {
      record_problem(wanted.error().detail);
      return end();
    }
    if (const auto records = note_in(*s, v_, records_note); !plan_.saves_records)
      job_.add_output("the cluster's records are not saved: the vault has records=false");
    else if (!ctx_.server().is_clustered())
      job_.add_output(
          "pools, networks and trusted certificates are not saved: that requires a cluster, which "
          "may have a single member (muster init --address)");
    else if (has_saved_ || is_due(records))
      record_status(records, records_note, ctx_.server().name(), ctx_.server().name(),
                    save_records(ctx_, job_, v_));
    prune();
    return end();
  }

private:
  void record_problem(const std::string& text) {
    job_.add_output(text);
    problems_.push(text);
  }

  /// Returns whether an instance or volume is due for a backup. A retried run saves only the
  /// objects that failed, because extra backups of the other objects would make the retention
  /// policy delete their older backups.
  [[nodiscard]] bool is_due(const vault_note& n) const {
    return is_asked_ || !n.error.empty() || n.tried_ms > began_ms_ ||
           is_backup_due(plan_, n.tried_ms, began_ms_);
  }

  /// Asks a member to back up an instance or volume. Fails if the member gives no report; a backup
  /// that the member tried without success is an outcome with an error.
  [[nodiscard]] result<saving_outcome> request_save(const member& who, const row_key& what,
                                                    bool waits, std::uint64_t after_ms) const {
    if (who.id() != ctx_.server().self() && !ctx_.online().contains(who.id()))
      return fail(errc::unavailable, "the member is offline");
    return request_vault_work(ctx_, job_, who,
                              calls::save_to_vault{{v_.head.id, job_.id()},
                                                   {what.project, what.id},
                                                   what.where == table::volume,
                                                   waits,
                                                   after_ms});
  }

  /// Records that the member's next backup does not count until the member reports it as complete.
  status announce_attempt(vault_note& n, const member& who, const std::string& attempt) const {
    if (!supports(*ctx_.server().local_view(), feature::confirmed_backups) ||
        (who.id() != ctx_.server().self() && !ctx_.online().contains(who.id())))
      return ok();
    if (std::ranges::count(n.flawed, attempt) == 0) n.flawed.push_back(attempt);
    MUSTER_TRY(ctx_.submit(by_, note_vault{n}));
    return ok();
  }

  /// Backs up an instance or volume on its owner. If that fails or the owner is busy, tries a
  /// recent replica, and then waits for the owner. If the owner does not answer, any replica that
  /// is newer than the last backup is used, even while the owner still counts as online.
  void save(const vault_subject& one) {
    const auto s = ctx_.server().local_view();
    auto n = note_in(*s, v_, one.name);
    const auto row = s->get(one.key);
    if (!row) return;
    if (!is_due(n)) {
      skipped_ms_.push(n.tried_ms);
      return;
    }
    n.shown = one.shown;
    const auto* i = std::get_if<instance>(row.get());
    const auto owner = s->row<member>({}, {(i ? i->owner : one.owner).value}).value_or(member{});
    const auto replica_members = i ? i->seeded : std::vector<member_id>{};
    std::string saver;
    std::string owner_error;
    saving_outcome out;
    // Returns whether the member answered.
    const auto save_on = [&](const member& who, bool waits, std::uint64_t after_ms) {
      if (!out.id.empty()) n.flawed.push_back(out.id);
      saver = who.name;
      const auto attempt = attempt_name(job_.id(), who.id());
      const bool was_unanswered = std::ranges::count(n.flawed, attempt) != 0;
      const auto announced = announce_attempt(n, who, attempt);
      const auto reported =
          announced ? request_save(who, one.key, waits, after_ms) : announced.error();
      if (reported && (!was_unanswered || reported->error.empty())) std::erase(n.flawed, attempt);
      out = reported ? *reported : saving_outcome{.error = reported.error().detail};
      if (who.id() == owner.id()) owner_error = out.error;
      return static_cast<bool>(reported);
    };
    const auto should_retry = [&] { return !out.error.empty() && job_.check(); };
    const auto save_replica_newer_than = [&](std::uint64_t after_ms) {
      for (const auto id : replica_members)
        if (const auto who = s->row<member>({}, {id.value}); who && should_retry())
          save_on(*who, true, after_ms);
    };
    bool has_owner_answered = save_on(owner, replica_members.empty(), 0);
    if (!replica_members.empty() && ctx_.online().contains(owner.id())) {
      const auto interval_start_ms = began_ms_ - std::min(plan_.every_ms, began_ms_);
      save_replica_newer_than(std::max(n.saved_ms, interval_start_ms));
      if (should_retry()) has_owner_answered = save_on(owner, true, 0);
    }
    if (!has_owner_answered || !ctx_.online().contains(owner.id()))
      save_replica_newer_than(n.saved_ms);
    if (!out.error.empty() && saver != owner.name)
      out.error += "; " + owner.name + ": " + owner_error;
    if (out.error.empty() || ctx_.server().local_view()->get(one.key))
      record_status(std::move(n), one.shown, owner.name, saver, out);
  }

  /// Follows a subject that changes its project, and with that its key, before or during its
  /// backup.
  void save_wherever_it_is(vault_subject one) {
    for (int attempt = 0; attempt < 3; ++attempt) {
      save(one);
      const auto s = ctx_.server().local_view();
      if (s->get(one.key)) return;
      const auto all = subjects_of(*s, plan_);
      const auto moved = std::ranges::find(all, one.name, &vault_subject::name);
      if (moved == all.end())
        return;  // it was deleted, or the vault does not cover its new project
      one = *moved;
    }
    record_problem(one.shown + " is not saved: it keeps changing its project");
  }

  void record_status(vault_note n, const std::string& shown, const std::string& owner,
                     const std::string& saver, const saving_outcome& out) {
    n.shown = shown;
    n.owner = owner;
    n.tried_ms = began_ms_;
    n.error = out.error.empty() ? "" : saver + ": " + out.error;
    if (out.error.empty()) {
      has_saved_ = true;
      n.saved_ms = out.time_ms;
      n.bytes = out.bytes;
      n.saved_by = saver;
      job_.add_output("Backed up " + shown + " on " + saver + ": " +
                      std::to_string(out.bytes >> 10) + " KiB of new data");
    } else {
      if (!out.id.empty()) n.flawed.push_back(out.id);
      record_problem(shown + " is not saved: " + n.error);
    }
    if (const auto noted = ctx_.submit(by_, note_vault{n}); !noted)
      record_problem(shown + " could not be recorded: " + noted.error().detail);
  }

  /// Appends to `removed` the ids of the object's incomplete backups, and leaves in its record the
  /// attempts that are still open. A backup that was never confirmed may be complete, so it stays
  /// until the object has a newer backup.
  void sort_flawed_backups(vault_note& n, const std::vector<saved_backup>& all,
                           std::vector<std::string>& removed) const {
    std::erase_if(n.flawed, [&](const std::string& flawed) {
      if (!is_attempt_name(flawed)) {
        removed.push_back(flawed);
        return true;
      }
      bool is_open = false;
      for (const auto& b : all) {
        if (b.of != n.name || b.attempt != flawed) continue;
        const bool is_replaced = b.time_ms < n.saved_ms;
        if (is_replaced) removed.push_back(b.id);
        is_open = is_open || !is_replaced;
      }
      // The member of an attempt in this run may still be writing its backup.
      return !is_open && flawed.find(job_.id()) == std::string::npos;
    });
  }

  status remove_old_backups(std::vector<vault_note>& notes) const {
    // Read the vault again, because its retention settings may have changed during the run.
    const auto now = current_vault(ctx_, v_.head.id);
    auto removed = now ? expired_backups(ctx_, job_, *now) : now.error();
    MUSTER_TRY(removed);
    const auto all = notes.empty() ? std::vector<saved_backup>{} : job_.open(*now).list();
    MUSTER_TRY(all);
    std::set<std::string> objects;
    for (const auto& b : *all) objects.insert(b.of);
    bool has_open_attempt = false;
    for (auto& n : notes) {
      sort_flawed_backups(n, *all, *removed);
      // An unconfirmed backup must not take the place of a good backup under `keep`.
      if (!n.flawed.empty() && objects.erase(n.name) != 0) has_open_attempt = true;
    }
    return job_.open(*now).prune(*removed,
                                 has_open_attempt ? std::optional(objects) : std::nullopt);
  }

  void prune() {
    auto notes = ctx_.server().local_view()->all<vault_note>(project_id{v_.head.id.value});
    std::erase_if(notes, [](const vault_note& n) { return n.flawed.empty(); });
    if (const auto done = remove_old_backups(notes); !done)
      return record_problem("failed to remove old backups: " + done.error().detail);
    for (const auto& n : notes)
      ignore_error(ctx_.submit(by_, note_vault{n}),
                   "the next pruning clears the list of flawed backups");
  }

  status end() {
    auto n = note_in(*ctx_.server().local_view(), v_, run_note);
    n.tried_ms = began_ms_;
    const auto problems = problems_.take();
    n.error = problems.empty() ? "" : problems.front();
    if (problems.size() > 1)
      n.error +=
          "; and " + std::to_string(problems.size() - 1) + " more: muster vault show " + v_.name;
    auto times_ms = skipped_ms_.take();
    times_ms.push_back(began_ms_);
    if (n.error.empty()) n.saved_ms = std::ranges::min(times_ms);
    const auto noted = ctx_.submit(by_, note_vault{n});
    warn_of_vault(ctx_, by_, v_, warning_type::backup_failed, n.error);
    if (!n.error.empty()) return fail(errc::refused, n.error);
    return noted ? ok() : status(noted.error());
  }

  const context& ctx_;
  const vault_job& job_;
  const caller& by_;
  const vault v_;
  const vault_plan plan_;
  const bool is_asked_;
  const std::uint64_t began_ms_ = wall_ms();
  std::atomic<bool> has_saved_ = false;
  /// The times of the last backups of the objects that were not due.
  storage::channel<std::uint64_t> skipped_ms_;
  storage::channel<std::string> problems_;
};

/// Asks the owner of an instance or volume to verify its newest backup, which also shows that the
/// owner can read the vault.
status request_check(const context& ctx, const vault_job& job, const vault& v,
                     const vault_note& n) {
  const auto all = backups_in(ctx, job.open(v), v);
  MUSTER_TRY(all);
  const auto s = ctx.server().local_view();
  const auto it = std::find_if(all->begin(), all->end(), [&](const saved_backup& b) {
    return b.of == n.name && b.cluster == cluster_of(*s);
  });
  if (it == all->end())
    return fail(errc::not_found, "the vault has no backup of the instance or volume");
  const auto owner = s->by_name<member>({}, n.owner);
  const calls::check_backup request{{v.head.id, job.id()}, it->id};
  job.progress("Checking " + n.shown, 1, 1);
  // Verify on this member if the owner is unavailable. Also do so if the owner may run an earlier
  // release, because such a release verifies a backup by restoring it into a pool.
  if (owner && ctx.online().contains(owner->id()) && supports(*s, feature::extended_vaults)) {
    auto checked = request_vault_work(ctx, job, *owner, request);
    // The loss of the owner during the check says nothing about the backup.
    if (checked || ctx.online().contains(owner->id())) return checked;
  }
  const auto self = s->row<member>({}, {ctx.server().self().value});
  return request_vault_work(ctx, job, self.value_or(member{}), request);
}

/// Resumes a paused vault. A vault whose creation was interrupted needs its repository for that.
/// The repository is not created here, because its share may not be mounted on this member.
status resume_on_request(const context& ctx, const vault_job& job, object_id id) {
  const auto v = current_vault(ctx, id);
  MUSTER_TRY(v);
  const auto exists = is_unfinished(*v) ? job.open(*v).exists() : result<bool>(true);
  MUSTER_TRY(exists);
  if (*exists) return resume_vault(ctx, job.by(), id);
  return fail(errc::not_found, "The creation of vault " + v->name +
                                   " has not finished, and there is no repository in " +
                                   value_in(v->config, "to") + ": run muster vault delete " +
                                   v->name + ", and create the vault again");
}

}  // namespace

result<vault> current_vault(const context& ctx, object_id id) {
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  auto v = now->state->row<vault>({}, id);
  return v ? result<vault>(*std::move(v)) : fail(errc::not_found, "Vault not found");
}

result<storage::resource_lock> lock_vault(const vault_job& job, object_id id) {
  return job.lock(storage::lock_kind::vault, {std::to_string(id.value)},
                  clock::now() + vault_work_max);
}

status resume_vault(const context& ctx, const caller& by, object_id id) {
  auto v = current_vault(ctx, id);
  MUSTER_TRY(v);
  const auto s = ctx.server().local_view();
  if (!is_paused(*s, *v)) return ok();
  v->epoch = s->only<cluster>().value_or(cluster{}).epoch_counter;
  const auto done = ctx.submit(by, replace_object{*v, v->head.modified});
  return done ? ok() : status(done.error());
}

status run_vault(const context& ctx, const vault_job& job, object_id id, bool is_requested) {
  const auto alone = lock_vault(job, id);
  MUSTER_TRY(alone);
  MUSTER_TRY(is_requested ? resume_on_request(ctx, job, id) : ok());
  const auto v = current_vault(ctx, id);
  const auto plan = v ? plan_of(*v) : v.error();
  return plan ? vault_run(ctx, job, *v, *plan, is_requested).run() : plan.error();
}

status check_vault(const context& ctx, const vault_job& job, object_id id) {
  const auto alone = lock_vault(job, id);
  MUSTER_TRY(alone);
  const auto& by = job.by();
  const auto v = current_vault(ctx, id);
  MUSTER_TRY(v);
  const auto s = ctx.server().local_view();
  auto notes = s->all<vault_note>(project_id{id.value});
  std::erase_if(notes, [](const vault_note& n) { return !is_backup_note(n) || n.saved_ms == 0; });
  auto run = note_in(*s, *v, run_note);
  run.checked_ms = wall_ms();
  // Choose the backup that was verified longest ago. A backup that failed its check comes first,
  // until it passes.
  const auto next = std::min_element(notes.begin(), notes.end(), [](const auto& a, const auto& b) {
    return std::pair(a.check_error.empty(), a.restored_ms) <
           std::pair(b.check_error.empty(), b.restored_ms);
  });
  if (next == notes.end()) {
    ignore_error(ctx.submit(by, note_vault{run}), "at worst, the schedule repeats the check early");
    return fail(errc::not_found,
                "the vault has no backup yet. Create one with: muster vault run " + v->name);
  }
  const auto whole = request_check(ctx, job, *v, *next);
  if (auto wanted = job.check(); !wanted) {
    // Record the attempt, so that the schedule does not restart the cancelled check at once.
    ignore_error(ctx.submit(by, note_vault{run}), "at worst, the schedule repeats the check early");
    return wanted;
  }
  run.shown = next->shown;
  for (auto* n : {&*next, &run}) {
    n->checked_ms = run.checked_ms;
    n->check_error = whole ? "" : next->shown + ": " + whole.error().detail;
    if (whole) n->restored_ms = run.checked_ms;
    MUSTER_TRY(ctx.submit(by, note_vault{*n}));
  }
  warn_of_vault(ctx, by, *v, warning_type::backup_unrestorable, run.check_error);
  if (!whole) return fail(errc::refused, run.check_error);
  job.add_output(next->shown + " was read completely, and matches its digests");
  return ok();
}

result<std::vector<saved_backup>> backups_in(const context& ctx, const repository& repo,
                                             const vault& v) {
  auto all = repo.list();
  MUSTER_TRY(all);
  for (const auto& n : ctx.server().local_view()->all<vault_note>(project_id{v.head.id.value}))
    for (const auto& id : n.flawed)
      // An unconfirmed backup is better than none.
      std::erase_if(*all, [&](const saved_backup& b) {
        return b.id.starts_with(id) || (b.of == n.name && b.attempt == id && n.saved_ms != 0);
      });
  return all;
}

namespace {

bool exposes_records(const context& ctx, const vault& v) {
  return is_scoped(v) && !v.config.contains("records") && ctx.server().is_clustered();
}

}  // namespace

bool is_advice_outdated(const context& ctx, const state_view& s, const vault& v) {
  return supports(s, feature::extended_vaults) &&
         exposes_records(ctx, v) !=
             state::is_raised(s, warning_type::vault_holds_secrets, {}, key_of(v));
}

void advise_on_records(const context& ctx, const vault& v) {
  const bool is_exposed = exposes_records(ctx, v);
  warn_of_vault(ctx, internal_caller("vault"), v, warning_type::vault_holds_secrets,
                is_exposed ? "Vault " + v.name +
                                 " saves the cluster's records, so its key reveals the secrets of "
                                 "all projects and vaults. Decide with: muster vault set " +
                                 v.name + " records=false (or true)"
                           : "",
                severity::low);
}

bool is_vault_busy(object_id id) {
  return !storage::resource_lock::if_free(storage::lock_kind::vault, std::to_string(id.value));
}

}  // namespace muster::workflows
