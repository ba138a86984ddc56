#pragma once
#include "actors/events/exchange/protocol.hpp"
#include "actors/link/links.hpp"
#include "actors/node/member_files.hpp"
#include "actors/node/topology_reconciler.hpp"
#include "actors/raft/raft_actor.hpp"
#include "actors/roles/role_balancer.hpp"
#include "actors/state/applier.hpp"
#include "actors/state/cluster_facts.hpp"
#include "actors/state/state_holder.hpp"
#include "schemas/commands.hpp"
#include "storage/identity.hpp"
#include "storage/snapshots/outgoing_snapshots.hpp"
#include "storage/threads/published.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/tasks.hpp"

#include <caf/fwd.hpp>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>

namespace rocksdb {
class Env;
}

namespace muster::node {

using clock = std::chrono::steady_clock;

class damage_tracker;
struct known_members;

struct runtime_settings {
  std::string data_dir;
  storage::identity who;
  rocksdb::Env* env = nullptr;  ///< null: the real disk
  /// Members to reach before the state names any.
  std::vector<link::peer> first_peers;
  std::vector<edited_address> edited;
  link::links_settings links;  ///< hello, on_message and on_session are filled in by the runtime
  /// Brings the leader's snapshot, at least as new as offered, into the incoming directory; blocks.
  std::function<status(const link::peer& leader, log_index offered, const std::stop_token&)>
      fetch_snapshot;
  std::function<void(const std::vector<event>&)> show_events;
  std::function<void(const row_changes&)> show_changes;
  /// A snapshot has taken the state's place: anything may be another.
  std::function<void()> show_replaced;
  /// Members, or the configuration of the log, have changed. Must not block.
  std::function<void()> show_members;
  std::function<void(const codec::link_body&)> show_member_event;
  raft::stop_member stop_member;
  /// As driver_settings: `show_standing` is also told at the start if the state is wrong.
  std::function<void(bool is_condemned)> show_standing;
  std::function<void(member_id, bool is_condemned)> note_standing;
  std::function<void(log_index last, log_index acknowledged)> show_lost_entries;
  std::function<void()> show_leader_set_back;
  /// A damage of the log or the state was found or repaired after the start. Must not block.
  std::function<void()> show_damage;
  /// Gives a command of the cluster itself to the log; `ended` is called once.
  std::function<void(command_body, std::function<void()> ended)> note;
  std::string version;
  std::uint32_t level = 1;  ///< of this build
};

/// One member from the start of its actors to their end: stores, log writer, applier, raft, links.
/// Thread-safe.
class runtime {
public:
  static result<std::shared_ptr<runtime>> start(caf::actor_system& system, runtime_settings with);
  ~runtime();

  /// Sends a command through the log. `answer` is called once, at the latest a tick after the
  /// deadline, from any thread; must not block.
  /// @errors of the command itself; errc::no_quorum (not done), errc::unknown_outcome (may be
  /// done).
  void begin_write(command_body body, const requestor& who, const std::string& trace,
                   clock::time_point deadline, raft::write_answer answer);
  /// Calls `ready` once when this member has applied all that was committed when it was asked;
  /// from any thread; must not block.
  void begin_read(clock::time_point deadline, std::function<void(status)> ready);
  [[nodiscard]] std::unique_ptr<state_view> view() const { return holder_->view(); }
  [[nodiscard]] raft::board_view board() const { return board_->get(); }
  /// Returns the members of the state. While the state is older than it once was, returns the
  /// members that were known before, with only their ids, names, addresses and fingerprints.
  [[nodiscard]] std::vector<member> members() const;
  [[nodiscard]] const damage_tracker& damage() const { return *damage_; }
  /// Raises the warning about a replaced state, if that is still due. Does not block.
  void report_replaced_state();
  /// Writes asked for here that are not answered yet.
  [[nodiscard]] std::size_t writes_waiting() const { return waiters_->size(); }
  /// The log held nothing at start but the configuration a new server begins with.
  [[nodiscard]] bool began_new() const { return began_new_; }
  [[nodiscard]] const storage::identity& who() const { return with_.who; }
  [[nodiscard]] std::chrono::milliseconds quorum_silence() const;
  [[nodiscard]] std::shared_ptr<const cluster_facts> facts() const { return facts_.load(); }
  /// Whether a leader that has a quorum was heard of lately; an election is not the loss of one.
  [[nodiscard]] bool has_leader() const;
  /// The cluster acts at a level that this build does not know: nothing more is applied here.
  [[nodiscard]] bool is_blocked() const { return is_blocked_; }
  /// Hands leadership and role over to others; waits, at most limits::hand_over_deadline.
  void hand_over();
  [[nodiscard]] link::links& peers() { return *links_; }
  /// Sends an encoded MemberEvent to the members whose clients listen.
  void publish_event(blob event) const;
  /// A client here listens for the events of other members. To be repeated each minute.
  void follow_members();
  /// Returns the actors of this run for the probe; none after the stop.
  [[nodiscard]] std::vector<link::inspected_actor> inspected_actors() const;
  /// After a crash: waits until all is applied again that was before, then turns to the others.
  /// False: nothing was missing.
  [[nodiscard]] bool replay();
  /// Returns the last entry that an earlier run had applied and this run applies again.
  [[nodiscard]] log_index replayed_to() const { return replays_to_; }
  /// The records here may be older than those that this member has acted on before its start.
  [[nodiscard]] bool may_have_gone_back() const {
    return !is_current_ && view()->applied() < acted_on_;
  }
  /// A quorum has said that the records here lack nothing.
  void note_current() { is_current_ = true; }
  /// Leader: waits until roles rest with the state as of `index` or later; false at the deadline.
  bool wait_for_roles(log_index index, clock::time_point deadline) const;
  /// Leader: waits until this member and all that have a session have applied the entry; false at
  /// the deadline.
  bool wait_until_applied(log_index index, clock::time_point deadline) const;
  /// By what is applied here.
  [[nodiscard]] bool is_in_configuration(member_id id) const;
  /// Removed members that the configuration still needs: they stay linked until it does not.
  [[nodiscard]] std::vector<link::peer> leaving() const;
  /// The manifest of a snapshot for a follower, and its chunks; see storage::outgoing_snapshots.
  result<std::string> offer_snapshot(log_index at_least) {
    return outgoing_.offer(*holder_->get(), at_least, clock::now());
  }
  result<std::string> snapshot_chunk(const std::string& id, std::size_t n) {
    return outgoing_.chunk(id, n, clock::now());
  }
  status write_backup(const std::string& path, const std::string& pair) {
    return outgoing_.write_backup(*holder_->get(), path, pair);
  }
  /// Now and then: drops snapshots that nobody wants any more.
  void keep_house();
  void stop();
  /// What keeps the stores of this member open after `stop`: requests that are still being
  /// answered.
  struct remains {
    std::weak_ptr<const void> log;
    std::weak_ptr<const void> state;
    [[nodiscard]] bool are_gone() const { return log.expired() && state.expired(); }
  };
  [[nodiscard]] remains what_remains() const { return {log_life_, holder_->get()->life()}; }

private:
  explicit runtime(runtime_settings with)
      : with_(std::move(with)), outgoing_(with_.data_dir), last_fetch_(clock::now()) {}
  status open_stores();
  void connect_repair(raft::driver_settings& drive);
  status keep_replaced_state();
  void store_known_members();
  void spawn_actors(caf::actor_system& system);
  void refresh_members();
  void refresh_peers();
  void fetch(member_id leader, const raft::snapshot_meta& offered);
  void wake_raft();
  void refresh_facts();
  void drop_replaced_state();
  void follow(const row_changes& changes);
  void spawn_applier(caf::actor_system& system);
  void spawn_roles(caf::actor_system& system);
  void spawn_health(caf::actor_system& system);
  void spawn_event_exchange(caf::actor_system& system);
  void receive(member_id from, std::shared_ptr<const codec::link_body> body);
  template <class Message>
  void tell_exchange(Message message) const;
  [[nodiscard]] std::optional<link::peer> find_peer(member_id id) const;
  [[nodiscard]] std::shared_ptr<storage::state_store> open_state();
  codec::hello make_hello() const;

  runtime_settings with_;
  storage::outgoing_snapshots outgoing_;
  std::mutex replaced_mutex_;           ///< guards the next two fields
  std::weak_ptr<const void> replaced_;  ///< the state before the one that was installed last
  bool has_replaced_ = false;
  caf::actor_system* system_ = nullptr;
  std::shared_ptr<storage::raft_store> log_;
  std::weak_ptr<const void> log_life_;
  std::shared_ptr<state::state_holder> holder_;
  std::shared_ptr<raft::write_waiters> waiters_;
  std::shared_ptr<raft::write_inbox> writes_ = std::make_shared<raft::write_inbox>();
  std::shared_ptr<raft::read_inbox> reads_ = std::make_shared<raft::read_inbox>();
  std::shared_ptr<raft::applied_reports> applied_ = std::make_shared<raft::applied_reports>();
  std::shared_ptr<raft::raft_board> board_;
  storage::published<const cluster_facts> facts_;
  raft::start_state start_;
  bool began_new_ = false;
  std::atomic<bool> is_blocked_{false};
  raft::log_writer_handle writer_;
  raft::applier_handle applier_;
  caf::actor health_;
  std::shared_ptr<const storage::applied_mark> mark_;
  bool log_matches_mark_ = false;  ///< see member_stores
  std::shared_ptr<damage_tracker> damage_;
  storage::published<const known_members> known_members_;
  log_index replays_to_;
  log_index acted_on_;  ///< at most, before this start
  std::atomic<bool> is_current_{false};
  roles::balancer_handle roles_;  ///< before whoever tells it something
  [[nodiscard]] raft::raft_handle raft_actor() const;

  storage::published<const raft::raft_handle> raft_;  ///< null before the start and after the stop
  storage::published<const events::exchange_handle> exchange_;  ///< null when `raft_` is null
  storage::published<const std::vector<link::inspected_actor>> inspected_;
  std::unique_ptr<link::links> links_;
  std::unique_ptr<topology_reconciler> mesh_;
  std::mutex peers_lock_;  ///< held while they are looked for
  std::shared_ptr<std::atomic<std::size_t>> reads_waiting_ =
      std::make_shared<std::atomic<std::size_t>>(0);
  std::atomic<bool> stopped_{false};

  storage::published<const raft::configuration> members_{
      std::make_shared<raft::configuration>()};  ///< as applied here

  clock::time_point last_fetch_;  ///< when the last fetch of a snapshot ended
  storage::task<> fetching_;
};

}  // namespace muster::node
