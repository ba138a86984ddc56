#include "actors/workflows/applications/health_keeper.hpp"

#include "actors/instances/applications/endings.hpp"
#include "actors/instances/applications/probes.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "schemas/expanded.hpp"

#include <future>
#include <thread>

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;

/// One run of a container.
struct checked_run {
  pid_t init = 0;
  std::string found = "starting";
  clock::time_point began = clock::now();
  clock::time_point due{};
  std::uint64_t failures = 0;
  std::future<status> answer{};
};

class health_keeper {
public:
  explicit health_keeper(const context& ctx) : ctx_(ctx) {}

  std::chrono::milliseconds look() {
    const auto me = ctx_.server().acting();
    if (!me) return 1s;
    if (std::exchange(seen_, me->view->applied()) != me->view->applied()) list_checked(*me);
    std::map<object_id, checked_run> next;
    for (const auto& [row, how] : checked_) {
      const auto init = ctx_.driver().pid_of(row.head.id);
      if (init == 0) continue;
      auto& run = next[row.head.id] = std::move(runs_[row.head.id]);
      if (run.init != init) run = {init};
      if (is_first_ && value_in(row.config, health_key) == "healthy") run.found = "healthy";
      follow(*me, row, how, run);
    }
    runs_ = std::move(next);
    is_first_ = false;
    return checked_.empty() ? 1000ms : 200ms;
  }

private:
  /// The record of one that stops is left alone: a move wants it unchanged.
  void list_checked(const acting_member& me) {
    checked_.clear();
    for (auto& row : me.view->referring<instance>(by_id(table::member, me.self)))
      if ((is_application(row.config) || row.config.contains(health_key)) &&
          row.wanted == power::running) {
        if (auto how = health_check_of(expand(*me.view, row).config);
            how && is_application(row.config))
          checked_.emplace_back(std::move(row), *std::move(how));
        else if (row.config.contains(health_key) && row.status == instance_status::running)
          tell(me, row, {.found = ""}, "");
      }
  }

  void follow(const acting_member& me, const instance& row, const health_check& how,
              checked_run& run) const {
    std::string why;
    if (run.answer.valid() && run.answer.wait_for(0s) == std::future_status::ready) {
      const auto well = run.answer.get();
      const bool may_fail =
          run.found == "starting" && clock::now() - run.began < std::chrono::seconds(how.start_s);
      run.failures = well || may_fail ? 0 : run.failures + 1;
      if (well) run.found = "healthy";
      if (run.failures == how.retries) why = well.error().detail;
      if (!why.empty()) run.found = "unhealthy";
      run.due = clock::now() +
                (run.found == "starting" ? 200ms : std::chrono::milliseconds(1000 * how.every_s));
    }
    tell(me, row, run, why);
    if (run.answer.valid() || clock::now() < run.due) return;
    std::packaged_task<status()> ask(
        [&driver = ctx_.driver(), how,
         c = instances::container_of(*me.view, row, ctx_.server().data_dir())] {
          return instances::probe_health(driver, c, how);
        });
    run.answer = ask.get_future();
    std::thread(std::move(ask)).detach();
  }

  /// @param why it has just turned out to be unhealthy
  void tell(const acting_member& me, const instance& row, const checked_run& run,
            const std::string& why) const {
    const auto by = the_cluster("health");
    if (value_in(row.config, health_key) != run.found && ctx_.server().wait_readable()) {
      (void)edit_config(ctx_, by, key_of(row), {{health_key, run.found}}).ok();  // else next time
      if ((run.found == "healthy" || run.found.empty()) &&
          state::is_raised(*me.view, application_unhealthy, me.self, key_of(row)))
        (void)ctx_.submit(by, settle_warning{application_unhealthy, me.self, key_of(row)}).ok();
    }
    if (why.empty()) return;
    // Without a quorum it would not be started again.
    const auto told = ctx_.submit(
        by, raise_warning{application_unhealthy, me.self, key_of(row), why, severity::moderate});
    if (told && instances::is_to_restart(row, expand(*me.view, row).config, true) &&
        ctx_.driver().pid_of(row.head.id) == run.init)
      ctx_.driver().kill(row.head.id);
  }

  const context& ctx_;
  log_index seen_;
  bool is_first_ = true;  ///< what the records say is of the runs that it finds
  std::vector<std::pair<instance, health_check>> checked_;
  std::map<object_id, checked_run> runs_;
};

}  // namespace

periodic_settings health_keeper_of(const context& ctx, raft::stop_member stop) {
  return {"health of applications",
          [keeper = std::make_shared<health_keeper>(ctx)] { return keeper->look(); },
          std::move(stop)};
}

}  // namespace muster::workflows
