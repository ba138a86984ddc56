#include "actors/workflows/members/job_warnings.hpp"

#include "actors/reconcile/job_failures.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "actors/workflows/context.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::workflows {

namespace {

class job_warnings {
public:
  explicit job_warnings(const context& ctx) : ctx_(ctx) {}

  void reconcile() {
    const auto me = ctx_.server().acting();
    if (!me) return;
    std::set<row_key> open;
    for (const auto& w : me->view->all<warning>())
      if (w.type == warning_type::job_failing && w.location == me->self &&
          w.status != warning_status::resolved)
        open.insert(w.about);
    const auto found = lasting_failures(*me, open);
    for (const auto& [about, failures] : found)
      if (!open.contains(about) || reported_[about] != failures.tasks) raise(*me, about, failures);
    for (const auto& about : open)
      if (!found.contains(about) &&
          (reported_.contains(about) || clock::now() - began_ >= first_attempts_within))
        ignore_error(reconcile::commit(ctx_.server(),
                                       settle_warning{warning_type::job_failing, me->self, about}),
                     "the next pass finds the warning still open");
    std::erase_if(reported_, [&](const auto& one) {
      return !open.contains(one.first) && !found.contains(one.first);
    });
  }

private:
  static constexpr unsigned attempts_min = 3;
  /// A warning from before a restart stays open until its job has had time to fail again.
  static constexpr auto first_attempts_within = std::chrono::minutes(2);

  struct object_failures {
    std::set<std::string> tasks;
    std::string message;
  };

  static bool is_owned(const acting_member& me, const row_key& about) {
    if (!about.id) return true;
    if (const auto i = about.where == table::instance
                           ? me.view->row<instance>(about.project, about.id)
                           : std::nullopt)
      return i->owner == me.self;
    const auto v = me.view->row<volume>(about.project, about.id);
    return v && v->owner == me.self;
  }

  /// Returns whether a member that is down can explain the error.
  [[nodiscard]] bool follows_outage(const acting_member& me, const failure& why) const {
    return (why.code == errc::unavailable || why.code == errc::timed_out) &&
           ctx_.online().size() < me.view->all<member>().size();
  }

  std::map<row_key, object_failures> lasting_failures(const acting_member& me,
                                                      const std::set<row_key>& open) const {
    std::map<row_key, object_failures> all;
    for (const auto& [job, series] : reconcile::failing_jobs()) {
      const bool is_open = open.contains(job.about);
      if (!is_owned(me, job.about) || (!is_open && follows_outage(me, series.last))) {
        reconcile::record_job(job, ok());
        continue;
      }
      const bool is_lasting =
          series.attempts >= attempts_min && clock::now() - series.since >= grace_;
      const auto known = reported_.find(job.about);
      if (!is_lasting &&
          !(is_open && (known == reported_.end() || known->second.contains(job.task))))
        continue;
      auto& [tasks, message] = all[job.about];
      tasks.insert(job.task);
      message +=
          (message.empty() ? "Failed to " : ". Failed to ") + job.task + ": " + series.last.detail;
    }
    return all;
  }

  void raise(const acting_member& me, const row_key& about, const object_failures& failures) {
    // When another job starts to fail, reopen the warning, because it may be acknowledged.
    if (reported_.contains(about) && !std::ranges::includes(reported_[about], failures.tasks) &&
        !reconcile::commit(ctx_.server(),
                           settle_warning{warning_type::job_failing, me.self, about}))
      return;  // the next pass tries again
    const auto raised =
        reconcile::commit(ctx_.server(), raise_warning{warning_type::job_failing, me.self, about,
                                                       failures.message, severity::moderate});
    ignore_error(raised, "the next pass raises the warning");
    if (raised) reported_[about] = failures.tasks;
  }

  const context& ctx_;
  const clock::time_point began_ = clock::now();
  const std::chrono::minutes grace_{test_wish("MUSTER_TEST_NO_JOB_GRACE") != nullptr ? 0 : 5};
  std::map<row_key, std::set<std::string>> reported_;  ///< the tasks that each warning names
};

}  // namespace

periodic_settings make_job_warnings(const context& ctx, raft::stop_member stop) {
  const auto pass = [state = std::make_shared<job_warnings>(ctx)] {
    state->reconcile();
    return std::chrono::milliseconds(5000);
  };
  return {"job-warnings", pass, std::move(stop)};
}

}  // namespace muster::workflows
