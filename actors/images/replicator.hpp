#pragma once
#include "actors/images/images_core.hpp"
#include "actors/images/protocol.hpp"
#include "actors/node/node.hpp"
#include "actors/reconcile/subscriptions.hpp"
#include "actors/reconcile/workers.hpp"
#include "actors/rpc/client.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <atomic>
#include <chrono>
#include <functional>
#include <list>

namespace muster::images {

struct replicator_settings {
  /// What it acts on; none: this member does not lead.
  std::function<std::optional<acting_member>()> leading;
  std::function<std::set<member_id>()> online;
  std::function<void(command_body)> write;  ///< blocks
  /// A member gets a copy, or reads its own. What this gives ends it early when it goes.
  /// @param then called once, from any thread
  std::function<std::shared_ptr<void>(const copy&, bool is_reading,
                                      std::function<void(status)> then)>
      ask;
  raft::stop_member stop;
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
  reconcile::work_starter begin_work{};
};
/// What the replicator of a running member is made of.
replicator_settings replicator_of(node::node& server, const rpc::client& peers,
                                  raft::stop_member stop);

/// Has image files copied to as many members as they should be on, and dropped where they are too
/// many, while this member leads. What it has begun it remembers until it ends; a new leader begins
/// anew, and members that are already getting a file get it once.
class replicator {
public:
  explicit replicator(replicator_settings with) : with_(std::move(with)) {}
  /// @param wake called from another thread when a copy has ended
  void look(const std::function<void()>& wake);
  /// Returns the commands that `look` has decided on. They must be written before the next look.
  std::vector<command_body> take_writes() { return std::exchange(writes_, {}); }
  [[nodiscard]] string_map facts() const;

private:
  /// A copy under way, or one that is read before others drop theirs.
  struct order {
    copy what;
    bool is_reading = false;
    std::atomic<bool> is_over = false;  ///< set after `how` is written
    status how = ok();
    std::shared_ptr<void> works{};  ///< last: ends first
  };
  struct attempt {
    int failed = 0;
    node::clock::time_point again;
    std::string why;
  };
  using key = std::pair<std::string, member_id>;

  void take_results();
  void begin(const copy& c, const std::function<void()>& wake);
  std::vector<trim> rested(std::vector<trim> trims);
  bool are_whole(const std::set<member_id>& keepers, const std::string& fingerprint,
                 const std::function<void()>& wake);
  void begin(order& o, const std::function<void()>& wake);
  void carry_out(const trim& t, const state_view& view);
  std::map<std::string, raise_warning> said_of(const std::vector<shortage>& all,
                                               const state_view& view);
  void warn(const std::map<std::string, raise_warning>& said, const state_view& view);

  replicator_settings with_;
  std::vector<command_body> writes_;
  std::list<order> orders_;
  std::map<key, attempt> failed_;
  std::map<key, node::clock::time_point> read_;                 ///< when that copy was found whole
  std::map<std::string, node::clock::time_point> short_since_;  ///< by fingerprint
  std::map<std::string, node::clock::time_point> surplus_since_;  ///< by fingerprint
};

struct replicator_state {
  std::unique_ptr<replicator> copies;
  bool is_writing = false;  ///< no look happens meanwhile
  static inline const char* name = "image replicator";
};

replicator_handle::behavior_type image_replicator(
    replicator_handle::stateful_pointer<replicator_state> self, replicator_settings with);

/// Subscribes the actor to the tables that it reads.
void subscribe(reconcile::subscriptions& to, const replicator_handle& actor);

}  // namespace muster::images
