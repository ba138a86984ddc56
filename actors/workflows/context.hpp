#pragma once
#include "actors/networks/reconcile_scope.hpp"
#include "actors/replicas/context.hpp"
#include "actors/scheduler/placement_wish.hpp"
#include "actors/scheduler/planned_moves.hpp"
#include "actors/workflows/job_registry.hpp"
#include "storage/threads/waits.hpp"

namespace muster::failover {
struct prepared_targets;
}

namespace muster::images {
class fetcher;
}

namespace muster::workflows {

using rpc::caller;
using rpc::clock;
using rpc::internal_caller;
struct fetched_logs;
struct placement_request;
class pending_connections_map;

/// The dependencies of workflows. All of them outlive the workflows.
struct services {
  replicas::services member;
  storage::change_signal& rows;  ///< announces each change of the records
  /// Asks this member's scheduler for a placement: see `scheduler::place_next`. Blocks.
  std::function<result<scheduler::placement>(scheduler::placement_wish, bool leader_cannot)> place;
  /// Asks this member's scheduler for the members and their load: see `scheduler::show_fleet`.
  /// Blocks.
  std::function<result<scheduler::fleet>(bool is_urgent)> fleet;
  /// Asks this member's scheduler for a ranking: see `scheduler::rank_next`. Blocks.
  std::function<result<scheduler::placement>(scheduler::planned_move, std::chrono::milliseconds)>
      rank;
  /// Asks this member's scheduler for the moves of a rebalancing. Blocks.
  std::function<result<std::vector<scheduler::shift>>(scheduler::balance_request)> balance;
  images::fetcher& images;

  /// Blocks until all image files already due for deletion have been deleted. Returns false on
  /// timeout.
  std::function<bool(std::chrono::seconds)> await_image_deletions;

  /// Runs `instances.placement.scriptlet`. Returns the member that the scriptlet chose, or an unset
  /// id if the scriptlet leaves the choice to the scheduler.
  std::function<result<member_id>(const state_view&, const placement_request&)> choose_by_script;
  /// Blocks until this member's networks match the cluster state or have warnings. Returns false on
  /// timeout.
  std::function<bool(const networks::reconcile_scope&)> reconcile_networks;
};

/// The environment of workflows: functions that carry out the request of a client or of the leader,
/// given a context and a `caller`. Thread-safe.
class context : public replicas::context {
public:
  explicit context(services with);
  ~context();
  context(const context&) = delete;
  context& operator=(const context&) = delete;

  [[nodiscard]] images::fetcher& images() const { return with_.images; }
  /// Only `begin_maintenance` uses this flag.
  [[nodiscard]] std::atomic<bool>& is_evacuating_or_restoring() const {
    return is_evacuating_or_restoring_;
  }
  /// Blocks until a condition on the records holds. See `storage::wait_until`.
  status wait_until(clock::time_point deadline, std::string_view awaited,
                    const std::function<bool()>& is_met) const {
    return storage::wait_until(deadline, awaited, storage::after_changes(with_.rows), is_met);
  }
  [[nodiscard]] result<scheduler::placement> place(scheduler::placement_wish what,
                                                   bool leader_cannot = false) const {
    return with_.place(std::move(what), leader_cannot);
  }
  [[nodiscard]] result<scheduler::fleet> fleet(bool is_urgent) const {
    return with_.fleet(is_urgent);
  }
  [[nodiscard]] result<scheduler::placement> rank(
      scheduler::planned_move move,
      std::chrono::milliseconds timeout = scheduler::choice_time_max) const {
    return with_.rank(std::move(move), timeout);
  }
  [[nodiscard]] result<std::vector<scheduler::shift>> balance(
      scheduler::balance_request request) const {
    return with_.balance(std::move(request));
  }
  [[nodiscard]] bool await_image_deletions(std::chrono::seconds timeout) const {
    return with_.await_image_deletions(timeout);
  }
  [[nodiscard]] result<member_id> choose_by_script(const state_view& s,
                                                   const placement_request& about) const {
    return with_.choose_by_script(s, about);
  }

  // --- records, instances and operations of this member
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
  [[nodiscard]] job_registry& vault_jobs() const { return vault_jobs_; }
  [[nodiscard]] fetched_logs& logs_in_transit() const { return *logs_in_transit_; }
  [[nodiscard]] failover::prepared_targets& failover_targets() const { return *failover_targets_; }

  // --- other members
  [[nodiscard]] std::vector<member> others_online(const state_view& s) const;
  /// Sends a query to all other online members in parallel, and returns the replies. Members that
  /// fail or time out are left out.
  template <class Request>
  [[nodiscard]] std::vector<rpc::reply_of<Request>> query_others(
      const state_view& s, const Request& request,
      std::chrono::seconds timeout = std::chrono::seconds(1)) const {
    std::vector<rpc::reply_of<Request>> replies;
    for (auto& one :
         peers().query_each(others_online(s), [&](const member&) { return request; }, timeout))
      if (one) replies.push_back(*std::move(one));
    return replies;
  }
  /// Waits until every other online member has applied this member's writes, so that the next
  /// request may go to any member. Blocks the calling thread; use it for rare changes only.
  void wait_until_replicated() const;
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
  const services with_;
  std::unique_ptr<pending_connections_map> pending_connections_;
  std::unique_ptr<fetched_logs> logs_in_transit_;
  std::unique_ptr<failover::prepared_targets> failover_targets_;
  mutable job_registry vault_jobs_;
  mutable std::atomic<bool> is_evacuating_or_restoring_{false};
};

/// Builds an operation on an instance.
/// @param url a further resource of the operation, of type `kind`
node::operation instance_operation(const context& ctx, const state_view& s, const instance& i,
                                   const char* description, const char* kind = "",
                                   std::string url = {});

/// Returns whether this member is the Raft leader and has a quorum.
bool is_leader_with_quorum(const context& ctx);

}  // namespace muster::workflows
