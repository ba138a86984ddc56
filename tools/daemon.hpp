#pragma once
#include "actors/audit/audit_trail.hpp"
#include "actors/events/event_hub.hpp"
#include "actors/events/event_log.hpp"
#include "actors/fence/fence.hpp"
#include "actors/fence/healer.hpp"
#include "actors/images/image_refresher.hpp"
#include "actors/images/images_actor.hpp"
#include "actors/images/replicator.hpp"
#include "actors/instances/instances_actor.hpp"
#include "actors/link/caf_system.hpp"
#include "actors/link/inspector.hpp"
#include "actors/link/probe.hpp"
#include "actors/membership/membership_actor.hpp"
#include "actors/networks/networks_actor.hpp"
#include "actors/node/node.hpp"
#include "actors/notifications/notifier.hpp"
#include "actors/pools/pools_actor.hpp"
#include "actors/replicas/replica_reconciler.hpp"
#include "actors/scheduler/scheduler_actor.hpp"
#include "actors/usage/recorder.hpp"
#include "http/reports/remote_operations.hpp"
#include "http/routing/api.hpp"
#include "storage/threads/tasks.hpp"
#include "storage/threads/waits.hpp"
#include "tools/daemon/syslog_socket.hpp"
#include "tools/service/own_address.hpp"

#include <caf/actor_system.hpp>

#include <set>

namespace muster::tools {

struct daemon_settings {
  std::string data_dir;
  std::string name;
  std::string address;           ///< host:port; empty: unix socket only
  std::string address_as_given;  ///< an interface or a name; followed while this server runs
  bool bootstrap = false;
  std::uint32_t level = 1;                  ///< of this build
  std::string group;                        ///< of the unix socket; empty: as the system gives it
  std::vector<member_key> member_config{};  ///< the member-specific values for a join
};

/// One server with everything wired together: the member, its API, its listeners, its probe.
class daemon {
public:
  explicit daemon(daemon_settings with);
  status start();
  [[nodiscard]] bool is_clustered() const;
  /// The cluster has taken this server in, and it has not heard of that from the leader yet.
  [[nodiscard]] bool is_joining() const;
  [[nodiscard]] bool has_member() const;
  status join(const std::string& token);
  /// The cluster was begun here and has not got its first pool yet: see tools/init.hpp.
  [[nodiscard]] bool wants_init() const;
  /// All is done that a start has to do.
  void ready();
  /// What is due each minute, and when settings have changed.
  void keep_house();
  void tell_of_links();
  /// Since the last time it was asked.
  bool has_new_settings() { return has_new_settings_.exchange(false); }
  status shut_down();
  void stop();

private:
  /// It serves, and what runs from the start on a single server is decided.
  [[nodiscard]] bool is_booted() const {
    constexpr auto waited_for = std::chrono::seconds(10);  // it serves, whatever keeps them
    return is_ready_ && (has_booted_ || is_clustered() ||
                         std::chrono::steady_clock::now() - ready_since_ > waited_for);
  }
  node::node_settings hooks();
  void show_operation(const node::operation& o);
  void show_events(const std::vector<event>& all);
  void subscribe_all();
  void make_front();
  void cache_program_versions() const;
  void spawn_event_hub();
  void spawn_keepers();
  void spawn_instances();
  void spawn_workflows();
  void make_fence();
  void make_listeners();
  status give_to_group(const std::string& path) const;
  /// @param only if not null, other instances keep running
  status end_instances(const std::set<object_id>* only = nullptr);
  void record_daemon_stop();
  /// Once no instance runs on this member, syncs the replicas a last time, and records the stop.
  status record_instances_stop();
  void add_outage_call_handlers();
  status prepare_cluster_shutdown();
  void finish_shutdown_without(member_id coordinator);
  void stop_node();
  void show_member_event(const codec::link_body& body);
  void spawn_keeper();
  void spawn_networks();
  void spawn_outside_services();
  void publish_log_lines();
  codec::probe_report probe_report();
  void cut_off(const std::string& client, link::cutoff when);
  void spawn_periodic(const char* name, std::function<std::chrono::milliseconds()> pass);
  std::optional<bool> follow_networks(const networks::reconcile_scope& scope, bool reports_host);
  status wait_for_nic_rules(const instance& row);
  status wait_for_rules();
  void settle_folders(const std::stop_token& stop);
  void stop_controllers();
  void settle_syslog();
  status serve_guests();
  /// Follows a change of the interface or name in `--address`. Returns the time until the next
  /// check.
  std::chrono::milliseconds follow_address(address_watch& watch);
  /// Opens the listeners that this member's own keys ask for, and logs those that fail.
  void listen_at_own_addresses(const string_map& own_config);
  status move_to(const std::string& address);

  daemon_settings with_;
  link::daemon_caf_config config_;
  caf::actor_system system_;
  events::hub_access events_;
  reconcile::subscriptions subscriptions_;
  reconcile::change_counter replica_changes_;
  reconcile::change_counter vault_changes_;
  reconcile::change_counter rollout_changes_;
  reconcile::change_counter health_changes_;
  storage::change_signal rows_;
  std::unique_ptr<http::listeners> addresses_;
  std::atomic<bool> has_ended_instances_{false};
  std::atomic<bool> has_awaited_starts_{false};
  std::atomic<bool> has_tried_stop_record_{false};
  std::atomic<bool> is_ready_{false};
  std::atomic<bool> has_booted_{false};                  ///< what is to run has been decided
  std::chrono::steady_clock::time_point ready_since_{};  ///< written before `is_ready_`
  std::atomic<bool> is_in_place_{false};                 ///< pools and networks, after the start
  std::atomic<bool> has_rules_{false};                   ///< networks, after the start
  std::atomic<bool> is_stopping_ = false;
  std::atomic<bool> has_new_settings_ = false;
  std::uint64_t minutes_ = 0;  ///< since the start

  bool is_socket_kept_ = false;  ///< the unix socket, by a service manager
  std::unique_ptr<node::node> node_;
  std::unique_ptr<rpc::member_client> peers_;
  membership::membership_handle membership_;
  std::unique_ptr<events::event_log> event_log_;
  http::remote_operations_handle remote_operations_;
  instances::instance_drivers drivers_;
  std::shared_ptr<fence::fence> fence_;
  instances::instances_handle instances_;
  images::images_handle images_;
  images::replicator_handle replicator_;
  scheduler::scheduler_handle scheduler_;
  std::shared_ptr<scheduler::changed_rows> scheduled_ = std::make_shared<scheduler::changed_rows>();
  images::reader_handle reader_;
  std::unique_ptr<images::fetcher> fetcher_;
  keeper::pools_handle keeper_;
  networks::networks_handle networks_;
  link::inspector inspector_;
  std::unique_ptr<link::probe_host> probe_;
  std::unique_ptr<workflows::context> work_;
  fence::healer_handle healer_;
  static constexpr std::size_t periodic_tasks_max = 32;  ///< none ends, so none may be queued
  storage::task_group periodic_{"periodic", periodic_tasks_max};
  /// The tasks and actors that start, move or replace instances.
  storage::task_group controller_tasks_{"periodic controllers", periodic_tasks_max};
  std::vector<caf::actor> controllers_;  ///< written before `has_controllers_`
  std::atomic<bool> has_controllers_ = false;
  std::atomic<bool> is_cluster_stopping_ = false;
  replicas::replicas_handle replicas_;
  workflows::refresher_handle refresher_;
  std::unique_ptr<audit::audit_trail> audit_;
  std::unique_ptr<usage::recorder> usage_;
  notifications::live_feed logging_targets_;
  std::unique_ptr<http::api> api_;
  std::unique_ptr<http::front> front_;
  std::unique_ptr<http::front> guests_;  ///< programs inside instances

  std::mutex syslog_mutex_;  ///< guards `syslog_`
  std::unique_ptr<syslog_socket> syslog_;
  storage::task<> settling_;  ///< images and backups on their way to a volume
};

/// Ends the process after an error that this member cannot recover from.
[[noreturn]] void stop_member(const failure& why);

}  // namespace muster::tools
