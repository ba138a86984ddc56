#include "actors/networks/networks_actor.hpp"

#include "actors/host/net/firewall_watch.hpp"
#include "actors/networks/bgp/bgp_job.hpp"
#include "actors/networks/host/host_job.hpp"
#include "actors/networks/job_queue.hpp"
#include "actors/networks/network_job.hpp"
#include "storage/threads/shared_map.hpp"
#include "storage/threads/tasks.hpp"

#include <caf/actor_cast.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <ctime>
#include <unistd.h>

namespace muster::networks {

namespace {

constexpr auto changes_collected_for = std::chrono::milliseconds(5);
constexpr auto check_period = std::chrono::seconds(3);
constexpr auto period_until_confirmed = std::chrono::milliseconds(250);

constexpr row_key host_key{table::member, {}, {}};
constexpr row_key zones_key{table::network_zone, {}, {}};
constexpr row_key bgp_key{table::server_config, {}, {}};
constexpr row_key quorum_key{table::cluster, {}, {}};

std::string job_name(const row_key& key) {
  if (key == host_key) return "networks: host";
  if (key == zones_key) return "networks: zones";
  if (key == bgp_key) return "networks: BGP";
  return key == quorum_key ? "networks: quorum" : "network " + std::to_string(key.id.value);
}

/// Waits for a quorum to confirm the local cluster state, so that no other job has to wait.
class quorum_job final : public job {
public:
  explicit quorum_job(const member_access& access) : access_(access) {}
  job_result run(const job_request&) override {
    const bool is_confirmed = access_.acting() && access_.readable() && access_.acting();
    return {.has_run = true, .is_finished = is_confirmed};
  }

private:
  const member_access& access_;
};

std::chrono::nanoseconds thread_processor_time() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

/// Changes to these tables affect all networks. That includes forwards, because a forward at a
/// member's address is an exception to the isolation of every network.
constexpr std::array tables_of_all_networks{
    table::cluster,         table::server_config, table::member,      table::member_standing,
    table::host_report,     table::project,       table::network,     table::leftover,
    table::network_forward, table::load_balancer, table::network_peer};

bool affects_only_instances(const row_changes& changes) {
  const auto is_touched = [&](table one) { return touches(changes, one); };
  return std::ranges::none_of(tables_of_all_networks, is_touched) &&
         std::ranges::none_of(std::array{table::network_zone, table::zone_record,
                                         table::network_acl, table::address_set},
                              is_touched);
}

using recent_profiles = storage::shared_map<row_key, row_ptr>;

/// Returns whether a profile has changed in more than its description and its user.* keys, which
/// automation rewrites often. Remembers the new versions.
bool has_relevant_profile(const row_changes& changes, recent_profiles& known) {
  const auto is_within = [](const string_map& part, const string_map& whole) {
    return std::ranges::all_of(part, [&](const auto& item) {
      return item.first.starts_with("user.") ||
             (whole.contains(item.first) && whole.at(item.first) == item.second);
    });
  };
  bool is_found = false;
  for (auto at = changes.rows.lower_bound({table::profile, {}, {}});
       at != changes.rows.end() && at->first.where == table::profile; ++at) {
    const auto previous = known.erase(at->first).value_or(nullptr);
    const auto* before = std::get_if<profile>(previous.get());
    const auto* now = std::get_if<profile>(at->second.get());
    if (now && now->head.modified != now->head.created) known.put(at->first, at->second);
    is_found = is_found || !before || !now || before->name != now->name ||
               before->devices != now->devices || !is_within(before->config, now->config) ||
               !is_within(now->config, before->config);
  }
  return is_found;
}

/// Sends a message to the networks actor if the actor still exists. Worker threads hold only a weak
/// reference, because the actor's destruction waits for them.
template <class Message>
void send_to(const caf::actor_addr& actor, Message message) {
  if (const auto handle = caf::actor_cast<networks_handle>(actor))
    caf::anon_send(handle, std::move(message));
}

}  // namespace

class job_scheduler {
public:
  using reply = caf::typed_response_promise<records_applied>;

  job_scheduler(networks_settings with, const caf::actor_addr& actor)
      : with_(std::move(with)),
        actor_(actor),
        built_(with_.access.data_dir),
        encryption_(with_.access.data_dir),
        health_(health_file(with_.access.data_dir),
                [actor] { send_to(actor, records_changed{}); }) {
    health_.watch({});  // discards the results of the previous run of musterd
  }
  job_scheduler(const job_scheduler&) = delete;
  job_scheduler& operator=(const job_scheduler&) = delete;

  [[nodiscard]] bool is_confirmed() const { return is_confirmed_; }

  void on_records_changed(const apply_records& message, std::optional<reply> done = {}) {
    const bool has_new_keys = find_networks(message.scope.is_everything || done);
    if (done) is_confirmed_ = acts_as_member_;
    const auto waiter = done ? ++last_waiter_ : 0;
    bool has_jobs = false;
    for (const auto& key : queue_.keys()) {
      if (key == quorum_key || (key == zones_key && !message.scope.has_zones) ||
          (key.where == table::network && !message.scope.includes(key)))
        continue;
      queue_.request(key, {.has_new_records = true, .reports_host = message.reports_host}, waiter);
      has_jobs = true;
    }
    if (done && has_jobs) waiters_[waiter] = *done;
    if (done && !has_jobs) done->deliver(records_applied{true});
    if (has_new_keys) watch_firewall();
  }

  /// Schedules the jobs that have rules in the host's nftables ruleset: the host's job, and those
  /// of bridges, which belong to no project.
  void on_firewall_changed() {
    for (const auto& key : queue_.keys())
      if (key == host_key || (key.where == table::network && !key.project)) queue_.request(key, {});
  }

  void on_period() {
    if (find_networks(true)) watch_firewall();
    if (!is_confirmed_ && acts_as_member_) queue_.request(quorum_key, {});
    // Until a quorum confirms the cluster state, the timer fires more often, and most ticks only
    // request that confirmation.
    constexpr unsigned short_periods = check_period / period_until_confirmed;
    if (is_confirmed_ || unconfirmed_periods_++ % short_periods == 0) queue_.request_periodic();
  }

  void on_done(const job_done& done) {
    workers_.erase(done.key);
    const auto& result = done.result;
    for (const auto& [id, is_reported] : queue_.finish(done.key, result))
      waiters_.extract(id).mapped().deliver(records_applied{is_reported});
    if (!queue_.contains(done.key)) jobs_.erase(done.key);
    if (done.key == quorum_key && result.is_finished && !std::exchange(is_confirmed_, true))
      on_records_changed({});
    if (done.key.where != table::network) return;
    if ((result.has_new_links || result.is_finished) && queue_.contains(host_key))
      queue_.request(host_key, {.is_periodic = true});
    if (result.has_run || result.is_finished) watch_backends(done.key, result);
  }

  void start_due() {
    for (auto& [key, request] : queue_.start_due()) {
      request.is_confirmed = is_confirmed_;
      request.may_write = is_confirmed_ && (request.is_awaited || with_.access.has_leader());
      const bool is_charged = !with_.is_simulated && request.has_new_records && !request.is_awaited;
      auto work = [actor = actor_, is_charged, key = key, request = request,
                   to_run = &job_for(key)] {
        job_done done{key, to_run->run(request)};
        if (is_charged) done.cost = thread_processor_time();
        send_to(actor, std::move(done));
      };
      if (with_.is_simulated)
        work();
      else
        workers_[key] = storage::start_task(job_name(key), [work]() noexcept { work(); });
    }
  }

private:
  job& job_for(const row_key& key) {
    auto& one = jobs_[key];
    if (one) return *one;
    if (key == quorum_key)
      one = std::make_unique<quorum_job>(with_.access);
    else if (key == host_key)
      one = make_host_job(with_.access, encryption_);
    else if (key == bgp_key)
      one = make_bgp_job(with_.access);
    else if (key == zones_key)
      one = make_zones_job(with_.access);
    else
      one = make_network_job({with_.access, with_.drivers, built_, encryption_, health_}, key);
    return *one;
  }

  /// Adds a job for each network that is configured, built or awaiting removal. Returns whether a
  /// job was added.
  bool find_networks(bool may_have_changed) {
    if (!may_have_changed) return false;
    const auto me = with_.access.acting();
    acts_as_member_ = me.has_value();
    auto keys = built_.keys();
    if (me) {
      // A server that joins a cluster or is reset has a new cluster state, which needs
      // confirmation.
      const auto identity = std::pair(me->cluster, me->self);
      if (std::exchange(identity_, identity) != identity) is_confirmed_ = false;
      me->view->each(table::network, std::nullopt, [&](const object& row) {
        keys.push_back(key_of(row));
        return true;
      });
      for (const auto& left : me->view->all<leftover>())
        if (left.on == me->self && left.of.where == table::network) keys.push_back(left.of);
    }
    const bool has_networks = !keys.empty();
    if (!with_.is_simulated) keys.insert(keys.end(), {host_key, zones_key, bgp_key});
    std::erase_if(keys, [&](const row_key& key) { return queue_.contains(key); });
    for (const auto& key : keys) queue_.request(key, {.has_new_records = true});
    return has_networks && !keys.empty();
  }

  void watch_firewall() {
    if (!firewall_ && !with_.is_simulated && ::geteuid() == 0)
      firewall_.emplace([actor = actor_] { send_to(actor, firewall_changed{}); });
  }

  void watch_backends(const row_key& key, const job_result& result) {
    if (result.checks.empty()
            ? checks_.erase(key) == 0
            : std::exchange(checks_[key], {result.router, result.checks}).second == result.checks)
      return;
    std::map<std::string, std::vector<backend_check>> by_router;
    for (const auto& [network, checks] : checks_) by_router.insert(checks);
    health_.watch(by_router);
  }

  const networks_settings with_;
  const caf::actor_addr actor_;
  built_networks built_;
  wireguard encryption_;
  health_watch health_;
  std::optional<host_net::firewall_watch> firewall_;
  job_queue queue_;
  std::map<row_key, std::unique_ptr<job>> jobs_;
  std::map<row_key, storage::task<>> workers_;  ///< destroyed first, because they use the jobs
  std::map<job_queue::waiter_id, reply> waiters_;
  job_queue::waiter_id last_waiter_ = 0;
  std::map<row_key, std::pair<std::string, std::vector<backend_check>>> checks_;
  std::pair<std::string, member_id> identity_;
  bool acts_as_member_ = false;
  bool is_confirmed_ = false;
  unsigned unconfirmed_periods_ = 0;
};

networks_handle::behavior_type networks_actor(
    networks_handle::stateful_pointer<networks_state> self, networks_settings with) {
  self->state.scheduler = std::make_shared<job_scheduler>(std::move(with), self->address());
  self->send(self, start_jobs{true});
  const auto start_soon = [self] {
    if (!std::exchange(self->state.is_start_due, true))
      self->delayed_send(self, changes_collected_for, start_jobs{});
  };
  return {[=](const apply_records& message) {
            auto done = self->make_response_promise<records_applied>();
            self->state.scheduler->on_records_changed(message, done);
            self->state.scheduler->start_due();
            return done;
          },
          [=](const records_changed& message) {
            auto& state = self->state;
            const auto delay = state.budget.delay(reconcile_budget::clock::now());
            if (!message.may_wait || delay < changes_collected_for) {
              state.scheduler->on_records_changed({message.scope});
              start_soon();
            } else if (state.waiting) {
              state.waiting->add(message.scope);
            } else {
              state.waiting = message.scope;
              self->delayed_send(self, std::chrono::ceil<std::chrono::milliseconds>(delay),
                                 release_changes{});
            }
          },
          [=](release_changes) {
            if (const auto scope = std::exchange(self->state.waiting, {}))
              self->state.scheduler->on_records_changed({*scope});
            self->state.scheduler->start_due();
          },
          [=](const firewall_changed&) {
            self->state.scheduler->on_firewall_changed();
            start_soon();
          },
          [=](const start_jobs& message) {
            auto& scheduler = *self->state.scheduler;
            if (message.is_periodic) {
              scheduler.on_period();
              const std::chrono::milliseconds period =
                  scheduler.is_confirmed() ? check_period : period_until_confirmed;
              self->delayed_send(self, period, start_jobs{true});
            } else {
              self->state.is_start_due = false;
            }
            scheduler.start_due();
          },
          [=](const job_done& done) {
            self->state.budget.spend(done.cost, reconcile_budget::clock::now());
            self->state.scheduler->on_done(done);
            self->state.scheduler->start_due();
          }};
}

void subscribe(reconcile::subscriptions& to, const networks_handle& actor) {
  const auto known = std::make_shared<recent_profiles>(std::chrono::seconds(10));
  const auto on_change = [actor, known](const row_changes& changes) {
    if (const auto scope = scope_of(changes, has_relevant_profile(changes, *known)))
      caf::anon_send(actor, records_changed{*scope, affects_only_instances(changes)});
  };
  to.add({{}, on_change, [actor, known] {
            known->erase_if([](const auto&, const auto&) { return true; });
            caf::anon_send(actor, records_changed{});
          }});
}

std::optional<reconcile_scope> scope_of(const row_changes& changes, bool with_profiles) {
  if (with_profiles && touches(changes, table::profile)) return reconcile_scope{};
  for (const auto where : tables_of_all_networks)
    if (touches(changes, where)) return reconcile_scope{};
  reconcile_scope scope{false, {}, false};
  for (const auto where : {table::instance, table::network_lease, table::network_zone,
                           table::zone_record, table::network_acl, table::address_set}) {
    // In the key of an address lease, the field `project` holds the id of the lease's network.
    for (auto at = changes.rows.lower_bound({where, {}, {}});
         at != changes.rows.end() && at->first.where == where; ++at)
      scope.ids.insert(at->first.project.value);
    if (where == table::zone_record) scope.has_zones = !scope.ids.empty();
  }
  return scope.ids.empty() ? std::nullopt : std::optional(scope);
}

}  // namespace muster::networks
