#pragma once
#include "actors/images/fetcher.hpp"
#include "actors/instances/instances_actor.hpp"
#include "actors/networks/reconcile_scope.hpp"
#include "actors/node/node.hpp"
#include "actors/scheduler/scheduler_actor.hpp"
#include "actors/workflows/caller.hpp"
#include "actors/workflows/peers/liveness_watch.hpp"
#include "actors/workflows/record_signal.hpp"

namespace muster::workflows {

struct placement_request;
class pending_connections_map;
class replica_tracker;

/// The dependencies of workflows. All of them outlive the workflows.
struct services {
  node::node& server;
  record_signal& rows;  ///< signals changes of pools and networks, and of their pending removals
  instances::instances_handle instances;
  scheduler::scheduler_handle scheduler;
  images::fetcher& images;
  std::shared_ptr<instances::instance_driver> driver;
  /// Calls the callback once all image files already due for deletion have been deleted.
  std::function<void(std::function<void()>)> when_files_dropped;
  std::function<void(const std::string& level, const std::string& line)> log;
  /// Runs `instances.placement.scriptlet`. Returns the member that the scriptlet chose, or an unset
  /// id if the scriptlet leaves the choice to the scheduler.
  std::function<result<member_id>(const state_view&, const placement_request&)> choose_by_script;
  /// Blocks until this member's networks match the cluster state or have warnings. Returns false on
  /// timeout.
  std::function<bool(const networks::reconcile_scope&)> reconcile_networks;
};

/// The environment of workflows: functions that carry out the request of a client or of the leader,
/// given a context and a `caller`. Thread-safe.
class context {
public:
  explicit context(services with);
  ~context();
  context(const context&) = delete;
  context& operator=(const context&) = delete;

  [[nodiscard]] node::node& server() const { return with_.server; }
  [[nodiscard]] images::fetcher& images() const { return with_.images; }
  [[nodiscard]] instances::instance_driver& driver() const { return *with_.driver; }
  [[nodiscard]] const scheduler::scheduler_handle& scheduler() const { return with_.scheduler; }
  [[nodiscard]] record_signal& change_signal() const { return with_.rows; }
  [[nodiscard]] liveness_watch& transfer_activity() const { return received_; }
  /// Writes a line to the server's log.
  /// @param level info, warning or error
  void log(const std::string& level, const std::string& line) const { with_.log(level, line); }
  void when_files_dropped(std::function<void()> then) const {
    with_.when_files_dropped(std::move(then));
  }
  [[nodiscard]] result<member_id> choose_by_script(const state_view& s,
                                                   const placement_request& about) const {
    return with_.choose_by_script(s, about);
  }

  // --- records, instances and operations of this member
  [[nodiscard]] result<outcome> submit(const caller& by, command_body body) const;
  /// Queues an operation on one instance with this member's instances actor, and waits for the
  /// result.
  [[nodiscard]] status order(const caller& by, const row_key& of,
                             instances::orders::any what) const;
  [[nodiscard]] node::operation new_operation(std::string description,
                                              std::string project = {}) const;
  /// Starts an operation that runs `work` in the background.
  /// @errors errc::busy
  result<node::operation> begin(node::operation what,
                                std::function<status(node::operations::handle&)> work,
                                std::function<void()> on_cancel = {}) const;
  /// Creates the symbolic links that let users find an instance's files by its name, or removes the
  /// links if the instance is deleted. `url` is the instance's API path.
  void update_name_links(const std::string& project, const std::string& url) const;

  /// Returns the migration operations that other servers may connect to.
  [[nodiscard]] pending_connections_map& open_migrations() const { return *pending_connections_; }

  /// Returns the status of the replicas for which this member is the owner or a replica member.
  [[nodiscard]] replica_tracker& replicas() const { return *replicas_; }

  // --- other members
  // Returns the members that are reachable now.
  [[nodiscard]] std::set<member_id> online() const { return with_.server.online(); }
  [[nodiscard]] std::vector<member> others_online(const state_view& s) const;
  /// Sends a GET to all other online members in parallel, and returns the bodies of the responses
  /// with status 200. Members that time out are left out.
  [[nodiscard]] std::vector<std::string> ask_others(
      const state_view& s, const std::string& target,
      std::chrono::seconds within = std::chrono::seconds(1)) const;
  /// Sends a GET with its own target to each given member. Returns the bodies of the responses with
  /// status 200, in the order of `all`.
  [[nodiscard]] std::vector<std::optional<std::string>> ask_each(
      const std::vector<member>& all, const std::function<std::string(const member&)>& target,
      clock::time_point deadline) const;
  /// Waits until every other online member has applied this member's writes, so that the next
  /// request may go to any member. Blocks the calling thread; use it for rare changes only.
  void wait_until_replicated() const;
  /// Waits until all online members have applied this member's writes, and until network rules,
  /// forwards and routes are in effect on all those members and on this member. Returns the names
  /// of the online members that have not sent a confirmation. See networks/applied_changes.hpp.
  [[nodiscard]] std::vector<std::string> wait_for_networks(
      const networks::reconcile_scope& scope = {}) const;
  [[nodiscard]] bool reconcile_local_networks(const networks::reconcile_scope& scope = {}) const {
    return with_.reconcile_networks(scope);
  }
  /// Waits until no role change is in progress and every online member shows the new roles.
  void wait_for_stable_roles() const;
  /// On the leader: waits up to a second for the members' roles to settle, and returns whether they
  /// did.
  [[nodiscard]] bool wait_for_roles(log_index index) const;
  /// On the leader: waits up to a second for all online members to apply the log entry, and returns
  /// whether they did.
  [[nodiscard]] bool wait_until_applied(log_index index) const;

private:
  /// Waits until the leader answers a request for `target` with status 200, or until the deadline.
  /// If this member is the leader, waits until `here()` returns true instead. Returns false only if
  /// there is no leader.
  bool ask_leader(const std::string& target, const std::function<bool()>& here,
                  clock::time_point deadline) const;
  [[nodiscard]] std::map<std::string, std::string> ask_until_answered(
      const std::string& target) const;

  const services with_;
  mutable liveness_watch received_;
  std::unique_ptr<pending_connections_map> pending_connections_;
  std::unique_ptr<replica_tracker> replicas_;
};

/// Builds an operation on an instance.
/// @param url a further resource of the operation, of type `kind`
node::operation instance_operation(const context& ctx, const state_view& s, const instance& i,
                                   const char* description, const char* kind = "",
                                   std::string url = {});

}  // namespace muster::workflows
