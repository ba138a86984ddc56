#pragma once
#include "actors/instances/orders.hpp"
#include "actors/node/local_member.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/rpc/client.hpp"
#include "schemas/row_scopes.hpp"
#include "storage/data_layout.hpp"

namespace muster::replicas {

using rpc::caller;
using rpc::clock;
using rpc::internal_caller;
class replica_tracker;
class sync_space;

/// The services of this member that replication uses. All of them outlive the context.
struct services {
  node::local_member& server;
  const rpc::client& peers;
  instances::instance_drivers drivers;
  /// Queues an operation with this member's instances actor.
  std::function<void(instances::order_ptr)> begin_order;
  /// Gets an image file from another member unless this member has the file. Blocks.
  std::function<status(project_id, const std::string& fingerprint)> fetch_image;
  std::function<void(const std::string& level, const std::string& line)> log;
};

/// The environment of replica syncs. `workflows::context` extends it. Thread-safe.
class context {
public:
  explicit context(services with);
  ~context();
  context(const context&) = delete;
  context& operator=(const context&) = delete;

  [[nodiscard]] node::local_member& server() const { return with_.server; }
  [[nodiscard]] const rpc::client& peers() const { return with_.peers; }
  [[nodiscard]] const instances::instance_drivers& drivers() const { return with_.drivers; }
  /// Returns the status of the replicas for which this member is the owner or a replica member.
  [[nodiscard]] replica_tracker& replicas() const { return *replicas_; }
  [[nodiscard]] sync_space& replica_space() const { return *replica_space_; }
  /// Writes a line to the server's log.
  /// @param level info, warning or error
  void log(const std::string& level, const std::string& line) const { with_.log(level, line); }
  [[nodiscard]] std::set<member_id> online() const { return with_.server.online(); }
  [[nodiscard]] status fetch_image(project_id in, const std::string& fingerprint) const {
    return with_.fetch_image(in, fingerprint);
  }

  [[nodiscard]] result<outcome> submit(const caller& by, command_body body) const;
  /// Queues an operation on one instance with this member's instances actor, and waits for the
  /// result.
  [[nodiscard]] status order(const caller& by, const row_key& of,
                             instances::orders::any what) const;

private:
  const services with_;
  std::unique_ptr<replica_tracker> replicas_;
  std::unique_ptr<sync_space> replica_space_;
};

/// Returns the current record of the instance that another member's call refers to.
result<instance> find_instance(const context& ctx, const rpc::object_ref& of);
/// Returns whether the instance has changed its member or was deleted since `before` was read.
bool has_moved_or_is_deleted(const context& ctx, const instance& before);

}  // namespace muster::replicas
