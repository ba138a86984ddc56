#include "actors/pools/pools_actor.hpp"

#include "actors/raft/guarded.hpp"

namespace muster::keeper {

namespace {

constexpr std::chrono::milliseconds pass_period{3000};
constexpr std::chrono::milliseconds period_until_first_pass{500};
constexpr unsigned periods_per_retry = 3;
/// How long the instances of all pools wait after a start for a pool that is slow to come up.
constexpr std::chrono::seconds first_passes_timeout{30};
/// How long the creation or removal of a pool delays those of other pools.
constexpr std::chrono::seconds precedence_timeout{5};

/// What a pass is about to do. A new pool may need the device of a pool that is being removed, and
/// two new pools may name one device, so removals and creations take turns.
enum class pool_change : unsigned char { removal, creation, none };

pool_change change_of(const keeper_state& pool, const std::optional<row_key>& wanted) {
  const auto& made = pool.made->all();
  if (std::ranges::any_of(made, [&](const auto& one) { return one.first != wanted; }))
    return pool_change::removal;
  const bool is_made = !made.empty() && spread_of(made.begin()->second.row)->version != 0;
  return wanted && !is_made ? pool_change::creation : pool_change::none;
}

/// Lists the pools in the records. Waits for a quorum unless the records are known to be current.
pools_listed list_pools(const keeper_settings& with, const std::string& confirmed_identity) {
  auto me = with.acting();
  if (me && identity_of(*me) != confirmed_identity)
    me = with.readable() ? with.acting() : std::nullopt;
  if (!me) return {};
  pools_listed listed{identity_of(*me)};
  for (const auto& left : me->view->all<leftover>())
    if (left.of.where == table::storage_pool && left.on == me->self) listed.pools[left.of_name];
  for (const auto& pool : me->view->all<storage_pool>()) listed.pools[pool.name] = key_of(pool);
  return listed;
}

class pool_jobs {
public:
  using clock = caf::actor_clock::clock_type;

  pool_jobs(pools_handle::pointer self, keeper_settings with, const reconcile::work_starter& start)
      : self_(self),
        with_(std::make_shared<const keeper_settings>(std::move(with))),
        workers_(self, "storage pools", reconcile::workers::one_for_each_object, start) {
    const made_files made(with_->data_dir, table::storage_pool);
    for (const auto& [key, pool] : made.all()) job_of(std::string(name_of(pool.row)));
  }

  void request(const reconcile_pools& m) {
    if (!pending_ || m.is_periodic) pending_ = m;
    start_listing();
  }

  void on_listed(const pools_listed& m) {
    is_listing_ = false;
    const bool is_first = std::exchange(identity_, m.identity) != m.identity;
    const bool retries_failures = m.was_periodic && periods_++ % periods_per_retry == 0;
    if (m.was_periodic)
      self_->delayed_send(self_, identity_.empty() ? period_until_first_pass : pass_period,
                          reconcile_pools{true});
    if (!identity_.empty()) schedule_passes(m, is_first, retries_failures);
    start_listing();
  }

  void on_pass_done(const pass_done& m) {
    auto& job = jobs_.at(m.pool->name);
    job.state = m.pool;
    job.is_due = job.is_due || job.is_reported_late;
    if (m.pool->looked_in == identity_) job.is_awaited = false;
    if (m.pool->looked_in.empty() && !identity_.empty())
      self_->delayed_send(self_, period_until_first_pass, reconcile_pools{});
    start_due_passes();
    report_if_ready();
  }

  /// Lets the instances of other pools start, and marks the slow pools as unavailable.
  void on_first_passes_overdue() {
    if (!is_ready_awaited_ || self_->clock().now() < first_passes_deadline_) return;
    for (auto& [name, job] : jobs_) {
      if (!std::exchange(job.is_awaited, false)) continue;
      with_->log("The storage pool " + name + " is still being set up after " +
                 std::to_string(first_passes_timeout.count()) +
                 " s: the instances of other pools start without it");
      if (job.state || *job.has_reported) continue;
      job.is_reported_late = true;
      with_->told_pool(name, job_not_finished(), false);
    }
    report_if_ready();
  }

private:
  struct pool_job {
    std::shared_ptr<keeper_state> state;  ///< null while a worker runs a pass
    /// Whether a pass has reported the pool's availability. Only the worker sets it.
    std::shared_ptr<const std::atomic<bool>> has_reported;
    std::optional<row_key> wanted{};
    bool is_due = false;
    bool retries_failures = false;
    bool is_awaited = false;  ///< `told_ready` waits for the job's first pass
    /// The actor has reported the pool as unavailable, possibly after the running pass's report.
    /// The next pass repeats that pass's report, because reporting a usable pool accesses the pool.
    bool is_reported_late = false;
    /// Until this time, the running pass keeps others from creating or removing a pool.
    clock::time_point has_precedence_until{};
  };

  static failure job_not_finished() {
    return fail(errc::unavailable,
                "it is still being set up: see `muster support` and the kernel log");
  }

  pool_job& job_of(const std::string& name) {
    if (const auto known = jobs_.find(name); known != jobs_.end()) return known->second;
    auto state = std::make_shared<keeper_state>();
    state->with = with_;
    state->name = name;
    state->made = std::make_unique<made_files>(with_->data_dir, table::storage_pool);
    state->made->keep_only_name(name);
    state->has_reconciled = has_listed_;
    state->availability = job_not_finished();
    return jobs_[name] = {state, {state, &state->has_reported}};
  }

  void start_listing() {
    if (is_listing_ || !pending_) return;
    is_listing_ = true;
    const bool is_periodic = std::exchange(pending_, {})->is_periodic;
    workers_.request("list of pools", pools_listed{{}, {}, is_periodic},
                     [with = with_, identity = identity_, is_periodic] {
                       auto listed = list_pools(*with, identity);
                       listed.was_periodic = is_periodic;
                       return listed;
                     });
  }

  void schedule_passes(const pools_listed& m, bool is_first, bool retries_failures) {
    std::erase_if(jobs_, [&](const auto& one) {
      const auto& state = one.second.state;
      return !m.pools.contains(one.first) && state && state->made->all().empty();
    });
    for (const auto& [name, key] : m.pools) {
      const bool is_new = !jobs_.contains(name);
      if (auto& job = job_of(name); is_new && !is_first) job.state->looked_in = identity_;
    }
    has_listed_ = true;
    for (auto& [name, job] : jobs_) {
      const auto listed = m.pools.find(name);
      job.wanted = listed == m.pools.end() ? std::nullopt : listed->second;
      job.is_due = true;
      job.retries_failures = job.retries_failures || retries_failures;
      job.is_awaited = job.is_awaited || is_first;
    }
    if (is_first) {
      is_ready_awaited_ = true;
      first_passes_deadline_ = self_->clock().now() + first_passes_timeout;
      self_->delayed_send(self_, first_passes_timeout, first_passes_overdue{});
    }
    start_due_passes();
    report_if_ready();
  }

  /// A pass that has to let another go first starts when that pass ends, or at a later period.
  void start_due_passes() {
    const auto now = self_->clock().now();
    const auto has_precedence = [&](const auto& one) {
      return !one.second.state && now < one.second.has_precedence_until;
    };
    for (const auto change : {pool_change::removal, pool_change::creation, pool_change::none})
      for (auto& [name, job] : jobs_) {
        if (!job.is_due || !job.state || change_of(*job.state, job.wanted) != change) continue;
        if (change != pool_change::none && std::ranges::any_of(jobs_, has_precedence)) continue;
        job.has_precedence_until = change == pool_change::none ? now : now + precedence_timeout;
        start_pass(name, job);
      }
  }

  void start_pass(const std::string& name, pool_job& of) {
    of.is_due = false;
    const auto pool = std::exchange(of.state, nullptr);
    workers_.request("pool " + name, pass_done{pool},
                     [pool, retries_failures = std::exchange(of.retries_failures, false),
                      repeats_report = std::exchange(of.is_reported_late, false)] {
                       if (repeats_report)
                         pool->with->told_pool(pool->name, pool->availability, pool->is_mounted);
                       run_pool_pass(*pool, retries_failures);
                       return pass_done{pool};
                     });
  }

  void report_if_ready() {
    const auto is_awaited = [](const auto& one) { return one.second.is_awaited; };
    if (!is_ready_awaited_ || std::ranges::any_of(jobs_, is_awaited)) return;
    is_ready_awaited_ = false;
    with_->told_ready();
  }

  pools_handle::pointer self_;
  const std::shared_ptr<const keeper_settings> with_;
  const reconcile::workers workers_;
  std::map<std::string, pool_job> jobs_;    ///< by the pool's name
  std::optional<reconcile_pools> pending_;  ///< the next listing, which merges all waiting requests
  std::string identity_;                    ///< of the last listing
  unsigned periods_ = 0;
  bool is_listing_ = false;
  bool has_listed_ = false;  ///< whether this process has listed confirmed records
  bool is_ready_awaited_ = false;
  clock::time_point first_passes_deadline_;
};

}  // namespace

pools_handle::behavior_type pools_actor(pools_handle::pointer self, keeper_settings with,
                                        const reconcile::work_starter& start) {
  raft::stop_on_exception(self, "storage pools", with.stop);
  const auto jobs = std::make_shared<pool_jobs>(self, std::move(with), start);
  self->send(self, reconcile_pools{true});
  return {[=](const reconcile_pools& m) { jobs->request(m); },
          [=](const pools_listed& m) { jobs->on_listed(m); },
          [=](const pass_done& m) { jobs->on_pass_done(m); },
          [=](first_passes_overdue) { jobs->on_first_passes_overdue(); }};
}

void subscribe(reconcile::subscriptions& to, const pools_handle& actor) {
  to.add({table::storage_pool, table::network, table::leftover, table::member},
         [actor] { caf::anon_send(actor, reconcile_pools{}); });
}

}  // namespace muster::keeper
