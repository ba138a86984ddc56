#include "actors/acme/acme_reconciler.hpp"
#include "actors/applications/application_reconciler.hpp"
#include "actors/applications/health_checker.hpp"
#include "actors/images/requirements.hpp"
#include "actors/instances/host_devices.hpp"
#include "actors/instances/situation.hpp"
#include "actors/networks/model_builder.hpp"
#include "actors/networks/uplinks/gateway_lease.hpp"
#include "actors/networks/uplinks/gateway_selector.hpp"
#include "actors/reconcile/periodic.hpp"
#include "actors/reconcile/request.hpp"
#include "actors/reconcile/witness_view.hpp"
#include "actors/replicas/replica_checks.hpp"
#include "actors/state/volumes.hpp"
#include "actors/vaults/vaults_actor.hpp"
#include "actors/workflows/images/image_upkeep.hpp"
#include "actors/workflows/networks/applied_changes.hpp"
#include "actors/workflows/placement/loads.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/volumes/volume_arrivals.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "http/identity/oidc_logins.hpp"
#include "http/resources/overview/cluster_survey.hpp"
#include "http/resources/scriptlet/placement_scripts.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/expanded.hpp"
#include "tools/daemon.hpp"
#include "tools/log.hpp"

#include <caf/send.hpp>

#include <unistd.h>

/// Starts the actors that reconcile this server's resources, and connects them to each other.
namespace muster::tools {

namespace {

std::optional<networks::member_silences> silences_on_leader(const node::node& server) {
  const auto running = server.now();
  if (!running || (*running)->board().raft.now != raft::role::leader || !(*running)->has_leader())
    return std::nullopt;
  networks::member_silences all{{server.self(), {}}};
  for (const auto& peer : (*running)->peers().health())
    if (const auto silence = node::clock::now() - peer.last_heard;
        peer.level != 0 && silence < limits::offline_threshold)
      all[peer.id] = std::chrono::duration_cast<std::chrono::milliseconds>(silence);
  return all;
}

void log_workflow(const std::string& level, const std::string& line) {
  log_line(log_part::server, named_in<log_level>(log_levels, level).value_or(log_level::info),
           line);
}

}  // namespace

void stop_member(const failure& why) {
  log_error("this member stops: " + why.detail);
  finish_log();
  ::_exit(1);
}

void daemon::subscribe_all() {
  subscribe(subscriptions_, membership_);
  subscribe(subscriptions_, images_);
  subscribe(subscriptions_, replicator_);
  subscribe(subscriptions_, scheduler_, scheduled_);
  subscribe(subscriptions_, networks_);
  subscribe(subscriptions_, keeper_);
  subscriptions_.add(
      {{table::instance}, [this](const row_changes& changes) {
         if (instances::has_failover_arrival(changes, [this] { return node_->acting(); }))
           caf::anon_send(instances_, instances::instances_arrived{});
       }});
  subscriptions_.add({{table::instance_snapshot, table::volume_snapshot, table::backup},
                      [this](const row_changes& changes) {
                        caf::anon_send(instances_,
                                       instances::snapshots_changed{
                                           instances::parents_of_changed_snapshots(changes)});
                      }});
  replica_changes_ = replicas::subscribe_replicas(subscriptions_);
  vault_changes_ = workflows::subscribe_vaults(subscriptions_);
  rollout_changes_ = workflows::subscribe_rollouts(subscriptions_);
  health_changes_ = workflows::subscribe_health_checks(subscriptions_);
  subscriptions_.add({}, [this] { rows_.notify(); });
  subscriptions_.add({table::access_grant, table::project, table::server_config}, [this] {
    for (const auto& session : api_->take_revoked_sessions())
      cut_off(session, link::cutoff::at_once);
  });
  subscriptions_.add({table::access_grant, table::certificate},
                     [this] { api_->cancel_revoked_migrations(); });
  subscriptions_.add({table::token}, [this] { api_->follow_tokens(); });
  subscriptions_.add({{table::server_config, table::project},
                      [this](const row_changes&) { has_new_settings_ = true; }});
  subscriptions_.add({{table::member},
                      [this](const row_changes&) {
                        if (is_ready_) settle_syslog();
                      },
                      [this] { events_.tell_all(events::state_replaced{}); }});
}

void daemon::spawn_keeper() {
  keeper::keeper_settings k;
  k.data_dir = with_.data_dir;
  k.acting = [this] { return reconcile::with_hosted_objects(node_->acting()); };
  k.readable = [this] { return node_->wait_readable(); };
  k.told_pool = [drivers = drivers_](const std::string& pool, const status& in_place,
                                     bool is_mounted) {
    drivers.store->set_pool_status(pool, in_place, is_mounted);
  };
  k.write = [this](command_body body) {
    return node_->write(std::move(body), {}, "keeper", node::clock::now() + limits::write_deadline);
  };
  k.told_ready = [this] {
    is_in_place_ = true;
    rows_.notify();
  };
  k.log = log_of(log_part::keeper);
  k.stop = stop_member;
  keeper::report_unmounted_pools(k);
  keeper_ =
      system_.spawn<caf::detached>(keeper::pools_actor, std::move(k), reconcile::work_starter{});
}

void daemon::spawn_periodic(const char* name, std::function<std::chrono::milliseconds()> pass) {
  reconcile::run_periodically(periodic_, {name, std::move(pass), stop_member});
}

void daemon::spawn_outside_services() {
  spawn_periodic("audit", [this] { return audit_->reconcile(); });
  spawn_periodic("oidc", [this] { return api_->logins().provider().reconcile(); });
  spawn_periodic("acme", [one = std::make_shared<acme::acme_reconciler>(
                              *node_, node_->contexts())] { return one->reconcile(); });
  const auto survey = http::make_survey_function(*api_);
  spawn_periodic("problems", [one = std::make_shared<problems::problem_monitor>(*node_, survey)] {
    return one->reconcile();
  });
  spawn_periodic("notifier", [this, one = std::make_shared<notifications::notifier>(
                                        *node_, logging_targets_, http::render::event, survey)] {
    const auto running = node_->now();
    // `has_leader` alone is also true just after a start.
    return one->reconcile(running && (*running)->has_leader() && node_->leader());
  });
}

void daemon::spawn_networks() {
  networks::member_access n;
  n.data_dir = with_.data_dir;
  n.acting = [this] {  // what is in force is not undone by older records
    const auto r = node_->now();
    return r && !(*r)->may_have_gone_back() ? reconcile::with_hosted_objects(node_->acting())
                                            : std::nullopt;
  };
  n.readable = [this] { return node_->wait_readable(); };
  n.has_leader = [this] {
    const auto r = node_->now();
    return r && (*r)->has_leader();
  };
  n.is_removed = [this] { return node_->why_removed().has_value(); };
  n.write = [this](command_body body) {
    return node_->write(std::move(body), {}, "networks",
                        node::clock::now() + limits::write_deadline);
  };
  n.log = log_of(log_part::keeper);
  n.is_online = [this](member_id id) { return node_->online().contains(id); };
  n.is_fenced = [this] { return fence_->has_expired_lease(); };
  spawn_periodic("gateway lease",
                 [lease = networks::gateway_lease(n)]() mutable { return lease.reconcile(); });
  spawn_periodic("gateway selector", [selector = networks::gateway_selector(n, [this] {
                                        return silences_on_leader(*node_);
                                      })]() mutable { return selector.reconcile(); });
  networks_ = system_.spawn<caf::detached>(networks::networks_actor,
                                           networks::networks_settings{std::move(n)});
}

/// Waits until what the records say now is in force here. False: a warning about what is not could
/// not be written. None: it has not looked in time.
std::optional<bool> daemon::follow_networks(const networks::reconcile_scope& scope,
                                            bool reports_host) {
  const auto reply = reconcile::request<networks::records_applied>(
      networks_, networks::apply_records{scope, reports_host}, limits::parts_deadline);
  return reply ? std::optional(reply->is_reported) : std::nullopt;
}

/// No instance starts before the networks here have followed current records once.
status daemon::wait_for_rules() {
  if (has_rules_) return ok();
  MUSTER_TRY(node_->wait_readable());
  if (!follow_networks({}, false) || !node_->acting())
    return fail(errc::unavailable, "the networks of this member are not set up yet");
  has_rules_ = true;
  return ok();
}

/// An instance with ACLs of its own, or an isolated one on a shared network, must not send or
/// receive anything before the rules know its NICs.
status daemon::wait_for_nic_rules(const instance& row) {
  if (!networks::needs_rules_before_start(*node_->local_view(), row)) return ok();
  if (!follow_networks(networks::reconcile_scope::of(row.head.project, false), false)
           .value_or(false))
    return fail(errc::unavailable, "The network rules for its NICs were not loaded in time");
  return workflows::check_local_rules(*node_->local_view(), node_->self(), row);
}

/// The actors that keep what lies on this server's disk as the records want it.
void daemon::spawn_keepers() {
  drivers_ = instances::make_drivers(with_.data_dir);
  images::images_settings i;
  i.server = node_.get();
  i.data_dir = with_.data_dir;
  i.remove_unpacked = [drivers = drivers_](const std::string& image, bool for_good,
                                           const std::function<bool()>& is_free) {
    drivers.store->remove_unpacked(image, for_good, is_free);
  };
  i.unpacked = [drivers = drivers_] { return drivers.store->unpacked(); };
  fetcher_ = std::make_unique<images::fetcher>(*node_, *peers_, with_.data_dir);
  i.files = fetcher_.get();
  drivers_.store->replace_damaged_image = [this](const std::string& image) {
    return fetcher_->replace_damaged(image);
  };
  replicator_ = system_.spawn<caf::detached>(images::image_replicator,
                                             images::replicator_of(*node_, *peers_, stop_member));
  scheduler_ = system_.spawn<caf::detached>(
      scheduler::scheduler_actor,
      scheduler::scheduler_settings{
          [this] { return node_->local_view(); }, [this] { return node_->online(); },
          [this] {
            const auto r = node_->now();
            return r && (*r)->board().raft.now == raft::role::leader && (*r)->has_leader();
          },
          scheduled_, [this] { return workflows::measured_hosts(*work_); }, stop_member});
  reader_ = system_.spawn<caf::detached>(
      images::image_reader, images::reader_settings{node_.get(), with_.data_dir, fetcher_.get(),
                                                    log_of(log_part::images)});
  images_ = system_.spawn<caf::detached>(images::images_actor, std::move(i));
}

void daemon::spawn_instances() {
  instances::instances_settings k;
  k.data_dir = with_.data_dir;
  k.drivers = drivers_;
  k.acting = [this] { return node_->acting(); };
  k.readable = [this]() -> status {
    if (is_cluster_stopping_) return fail(errc::unavailable, "the cluster is shutting down");
    if (!is_in_place_ &&
        !storage::wait_until(node::clock::now() + std::chrono::seconds(1), "the storage pools",
                             storage::after_changes(rows_), [this] { return is_in_place_.load(); }))
      return fail(errc::unavailable,
                  "the storage pools and networks of this member are not set up yet");
    auto ruled = wait_for_rules();
    return ruled ? node_->wait_readable() : ruled;
  };
  k.write = [this](command_body body, const requestor& who, const std::string& trace) {
    return node_->write(std::move(body), who, trace, node::clock::now() + limits::write_deadline);
  };
  k.fetch_image = [this](project_id where, const std::string& image) {
    return fetcher_->fetch(where, image);
  };
  k.log = log_of(log_part::instances);
  k.admit = [this, fence = fence_](const state_view& s, const instance& row) -> status {
    MUSTER_TRY(wait_for_rules());
    const bool has_cgroup_v1 = ::access("/sys/fs/cgroup/systemd", F_OK) == 0;
    auto fits = images::check_requirements(row.config, expand(s, row).config, has_cgroup_v1);
    return fits ? fence->admit(s, row) : fits;
  };
  k.check_replicas = [this](const instance& row) {
    return replicas::check_replicas_before_start(*work_, row);
  };
  k.await_nic_rules = [this](const instance& row) { return wait_for_nic_rules(row); };
  k.snapshot_volume = [this](const volume& v, const volume_snapshot& made) {
    return workflows::snapshot_volume(*work_, {{}, "schedule"}, v, made);
  };
  k.has_files = [this](const state_view& s, const volume& v, const std::string& uuid) -> status {
    const auto at = s.row<member>({}, {v.owner.value});
    if (!at) return fail(errc::not_found, "Cluster member not found");
    if (v.owner != node_->self() && !node_->online().contains(v.owner))
      return fail(errc::unavailable, "Cluster member \"" + at->name + "\" is offline");
    return workflows::confirm_files(*work_, workflows::internal_caller("reconcile"),
                                    {*at, {state::pool_name(s, v), {uuid}}}, false);
  };
  k.forced_ends = [fence = fence_] { return fence->ends(); };
  k.has_booted = [this] { has_booted_ = true; };
  spawn_periodic("devices", [reporter = instances::device_reporter(k)]() mutable {
    return reporter.reconcile();
  });
  instances_ = system_.spawn<caf::detached>(instances::instances_actor, std::move(k));
}

/// What the cluster does when somebody, or its leader, wants something.
void daemon::spawn_workflows() {
  work_ = std::make_unique<workflows::context>(workflows::services{
      {*node_, *peers_, drivers_,
       [this](instances::order_ptr what) {
         caf::anon_send(instances_, instances::begin_order{std::move(what)});
       },
       [this](project_id in, const std::string& image) {
         return fetcher_->fetch_intact(in, image);
       },
       log_workflow},
      rows_,
      [this](scheduler::placement_wish what, bool leader_cannot) {
        return scheduler::request_placement(scheduler_, std::move(what), leader_cannot);
      },
      [this](bool is_urgent) { return scheduler::request_fleet(scheduler_, is_urgent); },
      [this](scheduler::planned_move move, std::chrono::milliseconds timeout) {
        return scheduler::request_ranking(scheduler_, std::move(move), timeout);
      },
      [this](scheduler::balance_request request) {
        return scheduler::request_balance(scheduler_, std::move(request));
      },
      *fetcher_,
      [this](std::chrono::seconds timeout) {
        return reconcile::request<bool>(images_, images::await_deletions{}, timeout).has_value();
      },
      [this](const state_view& s, const workflows::placement_request& about) {
        return api_->scripts().choose(s, about);
      },
      [this](const networks::reconcile_scope& scope) {
        return follow_networks(scope, true).value_or(false);
      }});
  refresher_ = system_.spawn<caf::detached>(
      workflows::image_refresher, workflows::make_refresher_settings(*work_, stop_member));
}

/// What ends containers here that may be started elsewhere.
void daemon::make_fence() {
  fence::fence_settings f;
  f.data_dir = with_.data_dir;
  f.acting = [this] { return node_->acting(); };
  f.readable = [this] { return node_->wait_readable(); };
  f.write = [this](command_body body) -> status {
    auto done =
        node_->write(std::move(body), {}, "fence", node::clock::now() + limits::write_deadline);
    return done ? ok() : status(done.error());
  };
  fence_ = std::make_shared<fence::fence>(std::move(f));
}

}  // namespace muster::tools
