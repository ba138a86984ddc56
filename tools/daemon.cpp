#include "tools/daemon.hpp"

#include "actors/applications/application_reconciler.hpp"
#include "actors/applications/health_checker.hpp"
#include "actors/drills/drill_schedule.hpp"
#include "actors/drills/local_drill.hpp"
#include "actors/maintenance/boot_marks.hpp"
#include "actors/maintenance/plan_runner.hpp"
#include "actors/pools/volumes/server_folders.hpp"
#include "actors/reconcile/periodic.hpp"
#include "actors/vaults/vault_runs.hpp"
#include "actors/vaults/vaults_actor.hpp"
#include "actors/workflows/failover/protection_monitor.hpp"
#include "actors/workflows/images/image_upkeep.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "actors/workflows/instances/delivery.hpp"
#include "actors/workflows/instances/stored_backups.hpp"
#include "actors/workflows/instances/sync_moves.hpp"
#include "actors/workflows/members/host_monitor.hpp"
#include "actors/workflows/members/job_warnings.hpp"
#include "actors/workflows/members/lost_members.hpp"
#include "actors/workflows/members/member_return.hpp"
#include "actors/workflows/members/pending_failovers.hpp"
#include "actors/workflows/members/rebalancing.hpp"
#include "actors/workflows/members/stranded_instances.hpp"
#include "actors/workflows/recovery/rollback_resolver.hpp"
#include "actors/workflows/staging_directory.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "http/legacy/legacy_routes.hpp"
#include "http/resources/cluster/joining.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/member_events.hpp"
#include "http/server/listen.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/spread.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/forgetful_env.hpp"
#include "tools/log.hpp"
#include "tools/service/notify.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/function_view.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <csignal>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::tools {

namespace {

constexpr int event_hubs = 2;

/// For tests: a disk that forgets at a crash what was not synced.
rocksdb::Env* env_from_environment() {
  const char* wanted = test_wish("MUSTER_TEST_STORAGE");
  if (!wanted || std::string(wanted) != "forgetful") return nullptr;
  static const auto forgetful = storage::make_forgetful_env();
  return forgetful.get();
}

/// Kept until a new cluster has its first pool, over crashes.
std::string init_mark(const std::string& data_dir) { return data_dir + paths::wants_init; }

}  // namespace

daemon::daemon(daemon_settings with)
    : with_(std::move(with)),
      config_(1),  // raft and links hand over to each other without waking another thread
      system_(config_) {}

node::node_settings daemon::hooks() {
  node::node_settings n;
  n.data_dir = with_.data_dir;
  n.name = with_.name;
  n.level = with_.level;
  n.address = with_.address.empty()
                  ? http::dialled(http::load_addresses(with_.data_dir + paths::addresses))
                  : with_.address;
  n.env = env_from_environment();
  n.stop_member = stop_member;
  n.log = log_info;
  n.show_events = [this](const std::vector<event>& all) { show_events(all); };
  n.show_operation = [this](const node::operation& o) { show_operation(o); };
  n.show_member_event = [this](const codec::link_body& body) { show_member_event(body); };
  n.show_changes = [this](const row_changes& changes) { subscriptions_.publish(changes); };
  n.show_replaced = [this] { subscriptions_.publish_replacement(); };
  n.on_standing_changed = [this] {
    using membership::task;
    for (const auto which : {task::announce_address, task::reset, task::report_exclusion,
                             task::resume_join, task::stop_duplicates})
      caf::anon_send(membership_, membership::check_task{which});
  };
  n.cut_off = [this](const std::string& print, link::cutoff when) { cut_off(print, when); };
  return n;
}

void daemon::cut_off(const std::string& client, link::cutoff when) {
  front_->close_connections_of(client, when);
  api_->cut_off(client);
}

void daemon::show_operation(const node::operation& o) {
  events_.say({events::kind::operation, o.project, 0},
              [&] { return http::render::operation_event(o, o.location); });
  if (o.kind != node::op_class::token) http::send_to_members(*node_, o);  // tokens are in the log
}

void daemon::show_member_event(const codec::link_body& body) {
  const auto e = http::decode_member_event(body);
  if (!e) return log_error("Failed to decode an event of another member: " + e.error().detail);
  events_.say(e->head, [&] { return e->json; });
  if (!e->operation) return;
  if (e->operation->has_ended()) api_->hear_operation_end(e->operation->uuid);
  caf::anon_send(remote_operations_, http::operation_seen{*e->operation});
}

void daemon::show_events(const std::vector<event>& all) {
  event_log_->put(all);
  if (events_.heard->hears(events::kind::lifecycle)) events_.tell_all(events::happened{all});
}

void daemon::spawn_event_hub() {
  events::hub_settings h;
  h.view = [this] { return node_->local_view(); };
  h.render = [](const event& e, const state_view& s) {
    const auto by = s.row<member>({}, {e.by.value});
    return http::render::event(e, by ? by->name : "none");
  };
  h.frame = [](std::string_view json) { return websocket::frame_of(ws_op::text, json); };
  h.stop = stop_member;
  events_.heard = std::make_shared<events::audience>();
  for (int i = 0; i < event_hubs; ++i)
    events_.hubs.push_back(system_.spawn<caf::detached>(events::event_hub, h, events_.heard));
  event_log_ = std::make_unique<events::event_log>([this]() -> events::logging_member {
    const auto r = node_
                       ? node_->now()
                       : fail(errc::unavailable, "this server is not running as a cluster member");
    if (!r) return {};
    return {(*r)->view(), (*r)->who().member, (*r)->replayed_to()};
  });
}

/// A move that was cut short goes on, once the records are known not to be old; what cannot be done
/// yet is tried again, less and less often.
void daemon::settle_folders(const std::stop_token& stop) {
  std::chrono::milliseconds wait{100};
  std::string said;
  while (!storage::wait_until(node::clock::now() + std::chrono::minutes(1), "the storage pools",
                              storage::after_changes(rows_),
                              [&] { return is_in_place_ || stop.stop_requested(); })) {
  }
  while (!stop.stop_requested()) {
    if (const auto me = node_->wait_readable() ? node_->acting() : std::nullopt) {
      const auto there = volumes::settle_server_folders(*me->view, me->self, with_.data_dir);
      if (there) return;
      if (said != there.error().detail) log_error(said = there.error().detail);
      wait = std::min<std::chrono::milliseconds>(2 * wait, std::chrono::minutes(1));
    }
    storage::pause(wait, "the next attempt", stop);
  }
}

void daemon::stop_node() {
  if (!membership_) return;
  caf::anon_send(membership_, membership::shut_down{});
  caf::scoped_actor { system_ } -> wait_for(membership_);
  node_->stop();
}

void daemon::make_front() {
  http::front_settings f;
  f.handle = [this](http::request& r) { return api_->handle(r); };
  f.on_upgrade = [this](const std::string& protocol, http::request& r) {
    return api_->on_upgrade(protocol, r);
  };
  f.is_quick = [this](http::request& r) { return api_->is_quick(r); };
  f.is_upload = http::api::is_upload;
  f.admit = [this](http::request& r) { return api_->admit(r); };
  f.is_proxy = [this](const std::string& host) {
    const auto config = node_->local_view()->only<server_config>().value_or(server_config{}).config;
    const auto all = units::list(value_in(config, "core.https_trusted_proxy"));
    return std::find(all.begin(), all.end(), host) != all.end();
  };
  f.is_stranger = [this](const http::peer_info& peer) { return api_->is_stranger(peer); };
  f.shares_of = [this](const http::peer_info& peer) { return api_->shares_of(peer); };
  f.shares_by_token = [this](const http::request& r) { return api_->shares_by_token(r); };
  f.stop = stop_member;
  front_ = std::make_unique<http::front>(system_, std::move(f));
}

/// Passes the daemon's log and the lines of the syslog socket to logging targets, and to the
/// listeners on all members. Debug lines stay on this member.
void daemon::publish_log_lines() {
  const auto location = [this] { return is_ready_ ? node_->name() : with_.name; };
  syslog_ = std::make_unique<syslog_socket>(
      with_.data_dir + paths::syslog_socket, [this, location](const std::string& text) {
        const http::reports::logged_line line{wall_ms(), {}, text, location(), true};
        const auto as_json = [&] {
          return http::render::acl_event(text, line.location, line.time_ms);
        };
        events_.say({events::kind::acl, {}, 0}, as_json);
        logging_targets_.offer_line("network-acl", log_level::info, as_json);
        if (is_ready_) http::send_to_members(*node_, line);
      });
  set_log_hearer([this, location](const std::string& level, const std::string& text) {
    const auto as_json = [&] {
      return http::render::log_event(level, text, {}, location(), wall_ms());
    };
    const auto severity = named_in<log_level>(log_levels, level).value_or(log_level::info);
    events_.say({events::kind::logging, {}, 0}, as_json);
    logging_targets_.offer_line("logging", severity, as_json);
    if (is_ready_ && severity > log_level::debug)
      http::send_to_members(*node_, http::reports::logged_line{wall_ms(), level, text, location()});
  });
}

/// Runs in the probe's thread.
codec::probe_report daemon::probe_report() {
  std::vector<link::inspected_actor> actors;
  if (const auto running = node_->now()) actors = (*running)->inspected_actors();
  for (std::size_t i = 0; i < events_.hubs.size(); ++i)
    actors.push_back({"event hub", "event writer " + std::to_string(i + 1),
                      link::inspection_sender(events_.hubs[i])});
  actors.push_back({"image replicator", "image replicator", link::inspection_sender(replicator_)});
  actors.push_back({"scheduler", "scheduler", link::inspection_sender(scheduler_)});
  actors.push_back({"HTTP front", "HTTP front",
                    [this](link::inspect question) { front_->inspect(std::move(question)); }});
  auto answers = inspector_.inspect_all(actors);
  auto report = node_->report();
  report.actors = std::move(answers);
  return report;
}

/// The first call runs the programs. The HTTP front shows their versions, and must not wait for
/// that.
void daemon::cache_program_versions() const {
  for (const auto& runtime : {drivers_.containers, drivers_.vms}) std::ignore = runtime->program();
}

status daemon::start() {
  if (with_.bootstrap)
    if (auto begun = node::find_identity(with_.data_dir); begun && !*begun)
      if (auto marked = storage::write_file_durably(init_mark(with_.data_dir), "", 0600); !marked)
        return marked;
  is_cluster_stopping_ = maintenance::is_shutdown_unfinished(with_.data_dir);
  make_listeners();
  spawn_event_hub();
  publish_log_lines();
  node_ = std::make_unique<node::node>(system_, hooks());
  peers_ = std::make_unique<rpc::member_client>(*node_, http::legacy_call);
  membership_ = system_.spawn<caf::detached>(membership::membership_actor, node_.get(),
                                             static_cast<const rpc::client*>(peers_.get()),
                                             raft::stop_member(stop_member));
  remote_operations_ = system_.spawn<caf::detached>(
      http::remote_operations_actor,
      http::remote_operations_settings{
          node_.get(), peers_.get(),
          [](const node::operation& o) { return http::render::operation_event(o, o.location); },
          [this](const std::string& project, const std::string& json) {
            events_.say({events::kind::operation, project, 0}, [&] { return json; });
          },
          stop_member});
  probe_ = std::make_unique<link::probe_host>([this] { return probe_report(); });
  make_fence();
  spawn_keepers();
  cache_program_versions();
  spawn_instances();
  spawn_keeper();
  spawn_networks();
  spawn_workflows();
  audit_ = std::make_unique<audit::audit_trail>(*node_);
  usage_ = std::make_unique<usage::recorder>(*node_, drivers_);
  api_ = std::make_unique<http::api>(http::services{
      *node_, *peers_, *work_, events_, *addresses_, [this] { return shut_down(); }, *probe_,
      [this] {
        return caf::make_function_view(
                   refresher_, caf::duration(std::chrono::minutes(10)))(workflows::update_images{})
            .engaged();
      },
      [this] { return is_booted(); },
      [this](const node::operation& o) {
        caf::anon_send(remote_operations_, http::operation_seen{o, false});
      },
      *audit_, logging_targets_, *usage_});
  http::add_resources(*api_);
  add_outage_call_handlers();
  make_front();
  subscribe_all();
  settling_ = storage::start_task("move of images and backups",
                                  [this](const std::stop_token& stop) { settle_folders(stop); });

  if (auto started = node_->start(with_.bootstrap); !started) return started;
  spawn_outside_services();
  if (auto heard = addresses_->start(with_.address, node_->address()); !heard) return heard;
  const auto own = node_->local_view()->row<member>({}, {node_->self().value});
  listen_at_own_addresses(own.value_or(member{}).own_config);
  const auto socket = with_.data_dir + paths::unix_socket;
  is_socket_kept_ = http::kept_socket(socket) >= 0;
  if (auto listening = front_->listen_unix(socket); !listening) return listening;
  if (auto given = is_socket_kept_ ? ok() : give_to_group(socket); !given) return given;
  if (auto served = serve_guests(); !served)
    log_error("Failed to start the guest API: " + served.error().detail);
  if (auto stored = storage::write_file_durably(with_.data_dir + paths::pid_file,
                                                std::to_string(::getpid()) + "\n", 0644);
      !stored)
    return stored;
  return ok();
}

bool daemon::is_clustered() const { return node_->is_clustered(); }
bool daemon::is_joining() const { return node_->is_joining(); }
bool daemon::has_member() const { return node_->now().ok(); }

status daemon::join(const std::string& token) {
  const auto joined =
      http::join_cluster(*api_, {token, with_.name, with_.address, with_.member_config});
  if (!joined) return joined.error();
  for (const auto& text : joined->warnings) log_line(log_part::server, log_level::warning, text);
  return ok();
}

bool daemon::wants_init() const { return ::access(init_mark(with_.data_dir).c_str(), F_OK) == 0; }

void daemon::ready() {
  ::unlink(init_mark(with_.data_dir).c_str());
  ready_since_ = std::chrono::steady_clock::now();
  is_ready_ = true;
  const auto serves =
      "member " + node_->name() + " serves " +
      (node_->address().empty() ? with_.data_dir + paths::unix_socket : node_->address());
  log_info(serves);
  tell_ready(serves);
  if (maintenance::is_shutdown_unfinished(with_.data_dir)) {
    log_info("Finishing the interrupted shutdown of the cluster on this member");
    (void)shut_down().ok();  // it logs its error
    return;
  }
  workflows::drop_unfinished_backups(*work_);
  workflows::drop_expired_backups(*work_);
  settle_syslog();

  spawn_periodic("fence", [fence = fence_] { return fence->look(); });
  healer_ = system_.spawn<caf::detached>(fence::healer,
                                         workflows::make_healer_settings(*work_, stop_member));
  replicas_ = system_.spawn<caf::detached>(replicas::replica_reconciler,
                                           replicas::make_replica_settings(
                                               *work_, replica_changes_,
                                               [this] {
                                                 workflows::finish_interrupted_moves(*work_);
                                                 workflows::delete_undelivered_instances(*work_);
                                               },
                                               stop_member));
  const auto spawn = [this](auto actor, auto... more) {
    controllers_.push_back(caf::actor_cast<caf::actor>(
        system_.spawn<caf::detached>(actor, static_cast<const workflows::context*>(work_.get()),
                                     raft::stop_member(stop_member), more...)));
  };

  const auto follow = [this, watch = address_watch(with_.address_as_given)]() mutable {
    return follow_address(watch);
  };
  spawn_periodic("address", follow);
  spawn_periodic("usage", [this] { return usage_->reconcile(); });
  // A pool may be mounted long after the start, and a helper may outlive the former daemon.
  spawn_periodic("abandoned copies", [this] {
    workflows::remove_abandoned_staging(with_.data_dir);
    return std::chrono::seconds(20);
  });
  spawn(workflows::vaults_actor, vault_changes_);
  spawn(workflows::rollouts_actor, rollout_changes_, reconcile::work_starter{});
  spawn(workflows::health_checks_actor, health_changes_, reconcile::work_starter{});
  for (const auto of : {workflows::make_member_return, workflows::make_backup_cleaner,
                        failover::make_protection_monitor, drills::make_drill_schedule,
                        maintenance::make_plan_runner, workflows::make_job_warnings,
                        workflows::make_pending_failovers, workflows::make_rollback_resolver,
                        workflows::make_unlisted_files_warning, workflows::make_host_monitor,
                        workflows::make_stranded_instance_rescue})
    reconcile::run_periodically(controller_tasks_, of(*work_, stop_member));
  controllers_.push_back(caf::actor_cast<caf::actor>(healer_));
  has_controllers_ = true;
}

void daemon::tell_of_links() {
  if (api_) api_->tell_of_links();
}

void daemon::keep_house() {
  node_->keep_house();
  cache_program_versions();
  if (events_.heard->all() != 0) node_->hear_others();
  api_->keep_house();
  caf::anon_send(refresher_, workflows::check_images{});
  settle_syslog();
  workflows::drop_expired_backups(*work_);
  workflows::drop_unused_layers(*work_);
  workflows::rebalance_if_due(*work_, ++minutes_);
  caf::anon_send(images_, images::sweep_files{});
  caf::anon_send(reader_, images::read_a_file{});
}

void daemon::stop_controllers() {
  controller_tasks_.cancel();
  if (has_controllers_)
    for (const auto& one : controllers_) caf::anon_send_exit(one, caf::exit_reason::user_shutdown);
}

void daemon::stop() {
  is_stopping_ = true;
  {
    const std::lock_guard guard(syslog_mutex_);
    syslog_.reset();
  }
  settling_ = {};
  is_ready_ = false;
  caf::anon_send_exit(remote_operations_, caf::exit_reason::user_shutdown);
  stop_controllers();
  caf::anon_send_exit(replicas_, caf::exit_reason::user_shutdown);
  periodic_.cancel();
  caf::anon_send_exit(refresher_, caf::exit_reason::user_shutdown);
  drills::end_drills();
  if (audit_) audit_->close();
  if (fence_ && !has_ended_instances_) record_daemon_stop();
  if (node_ && !has_ended_instances_) node_->hand_over();  // else it was done
  if (guests_) guests_->stop();
  if (front_) front_->stop();
  caf::anon_send_exit(instances_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(images_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(replicator_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(scheduler_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(reader_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(keeper_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(networks_, caf::exit_reason::user_shutdown);
  for (const auto& hub : events_.hubs) caf::anon_send_exit(hub, caf::exit_reason::user_shutdown);
  stop_node();
  if (event_log_) event_log_->stop();

  ::unlink((with_.data_dir + paths::pid_file).c_str());
  if (!is_socket_kept_) ::unlink((with_.data_dir + paths::unix_socket).c_str());
}

}  // namespace muster::tools
