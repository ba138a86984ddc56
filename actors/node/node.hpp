#pragma once
#include "actors/link/tls/kept_streams.hpp"
#include "actors/node/identity/identity_guard.hpp"
#include "actors/node/join_token.hpp"
#include "actors/node/local_member.hpp"
#include "actors/node/member_files.hpp"
#include "actors/node/operations.hpp"
#include "actors/node/removal/reset_files.hpp"
#include "actors/node/runtime.hpp"
#include "actors/node/trust.hpp"
#include "schemas/acting_member.hpp"
#include "storage/threads/published.hpp"
#include "storage/threads/rate_limit.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/shared_map.hpp"

#include <map>
#include <set>

namespace muster::node {

inline constexpr const char* version = "6.0.4";  ///< of the API that is spoken

/// As uname -m says.
std::string machine();

struct node_settings {
  std::string data_dir;
  std::string name;         ///< for a new member; else what the state says
  std::string address;      ///< host:port of HTTPS; empty: unix socket only
  std::uint32_t level = 1;  ///< of this build; see raise_level
  rocksdb::Env* env = nullptr;
  raft::stop_member stop_member;
  std::function<void(const std::string&)> log;
  // Hooks of the HTTP front; set before start.
  std::function<void(const std::vector<event>&)> show_events;
  std::function<void(const operation&)> show_operation;
  std::function<void(const codec::link_body&)> show_member_event;
  std::function<void(const row_changes&)> show_changes;
  /// A member runs, or a snapshot has taken its state's place: anything may be another.
  std::function<void()> show_replaced;
  std::function<void(const std::string& fingerprint, link::cutoff when)> cut_off;
  /// Called when this server's address has changed, or the server was removed or excluded.
  std::function<void()> on_standing_changed;
};

/// Key and certificate as members send them. @errors errc::bad_request
result<tls::pem_pair> unpack_pair(std::string_view bytes);

/// This server: what it is called, whom it trusts, the member that runs in it at present. Its
/// member changes once, when a standalone server joins a cluster. Thread-safe.
class node final : public local_member {
public:
  node(caf::actor_system& system, node_settings with);
  ~node() override;

  /// Resumes what the directory holds, finishes a join that a crash has cut short, else begins anew
  /// as a standalone server, or as a cluster of one.
  status start(bool bootstrap);
  /// Before a stop: leadership and role go to others; waits, at most limits::hand_over_deadline.
  void hand_over();
  void stop();

  // --- the cluster, for requests
  result<outcome> write(command_body body, const requestor& who, const std::string& trace,
                        clock::time_point deadline) override;
  /// As runtime::begin_write. @errors errc::unavailable while no member runs.
  void begin_write(command_body body, const requestor& who, const std::string& trace,
                   clock::time_point deadline, raft::write_answer answer) const;
  /// Seconds since a quorum was heard; set if the local replica answers without one.
  using staleness = std::optional<std::uint64_t>;
  /// `ready` is called once, from any thread, when `local_view` is as fresh as wanted; must not
  /// block. @errors errc::no_quorum, errc::busy
  void begin_read(freshness wanted, std::function<void(result<staleness>)> ready) const;
  result<reading> read(freshness wanted) const override;
  [[nodiscard]] status wait_readable() const override;
  result<std::shared_ptr<runtime>> now() const override;
  /// Why nothing may be served here: the state is wrong, or the cluster has gone on without this
  /// member. None: all is well.
  [[nodiscard]] std::optional<failure> barred() const;
  /// Returns why this member serves nothing while its Raft log or its state is damaged.
  [[nodiscard]] std::optional<failure> why_damaged() const;
  [[nodiscard]] std::unique_ptr<state_view> local_view() const override;
  [[nodiscard]] std::set<member_id> online() const override;
  [[nodiscard]] std::optional<acting_member> acting() const override;

  [[nodiscard]] member_id leader() const override;
  [[nodiscard]] result<std::vector<member_id>> voters() const override;

  // --- who this is
  [[nodiscard]] member_id self() const override;
  [[nodiscard]] std::string name() const override;
  [[nodiscard]] bool is_clustered() const override;
  /// The cluster has taken this server in, and it has not heard of that from the leader yet.
  [[nodiscard]] bool is_joining() const;
  [[nodiscard]] const std::string& data_dir() const override { return with_.data_dir; }
  [[nodiscard]] std::string address() const;
  /// Where it is found from now on.
  void set_address(const std::string& address);

  /// What clients are shown: cluster.crt, or server.crt of a standalone server.
  [[nodiscard]] tls::pem_pair shown_pair() const;
  /// Whether its own certificate is the one that the records have of this member.
  [[nodiscard]] bool shows_known_certificate() const;
  [[nodiscard]] std::shared_ptr<tls::server_contexts> contexts() const { return contexts_; }
  [[nodiscard]] std::optional<trusted> find_trusted(const std::string& fingerprint) const {
    return trust_.find(fingerprint);
  }
  identity_guard& identity() { return identity_; }
  operations& ops() override { return operations_; }
  /// Since when a member is offline, ms since the epoch; none: it is online.
  [[nodiscard]] std::optional<std::uint64_t> silent_since_ms(member_id id,
                                                             const member_standing& noted) const;
  /// An event of an operation or an act, for whoever listens on other members.
  void tell_others(const codec::link_body& event) const;
  /// Somebody here listens to those of others: to be said again each minute.
  void hear_others() const;
  [[nodiscard]] codec::probe_report report() const;
  /// What is due each minute: old snapshots go, the leader drops tokens whose time has passed.
  void keep_house();

  // --- becoming a cluster
  status enable(const std::string& name, const requestor& who, const std::string& trace);
  /// Joins the cluster of the token; blocks until this server has applied its own membership.
  status join(const join_intent& intent);
  /// Lets the cluster check a join without making it, and returns what the cluster requires of this
  /// server, as JSON. Returns nothing if the asked member's release cannot check a join.
  [[nodiscard]] result<std::optional<std::string>> ask_join_requirements(
      const join_intent& intent) const;
  /// Returns whether a crash has interrupted a join before the cluster's answer arrived.
  [[nodiscard]] bool has_interrupted_join() const { return has_interrupted_join_; }
  /// Asks the cluster again about the interrupted join. Blocks.
  void resume_join();
  /// Serializes joins, resets, restores and replacements of the cluster certificate.
  [[nodiscard]] storage::resource_lock lock_membership() const {
    return {storage::lock_kind::membership, with_.data_dir, std::chrono::minutes(10)};
  }
  status go_on_from(const std::string& backup_file, const std::string& member_name,
                    const std::vector<member_key>& overrides) override;
  /// Returns the hash of the token secret that a joining server presents, or has claimed for its
  /// certificate. @errors errc::forbidden
  result<std::string> authenticate_joiner(const codec::join_request& asked,
                                          const std::string& fingerprint);
  /// The other side: what a joiner may have. @param fingerprint of the joiner's certificate.
  result<codec::join_accepted> accept_join(const codec::join_request& asked,
                                           const std::string& secret_hash, bool is_witness,
                                           const std::string& certificate,
                                           const std::string& fingerprint,
                                           const std::string& address);
  /// Whether a token with this secret is known here, or after a read index. Nothing that a stranger
  /// makes up reaches the log. @errors errc::forbidden, errc::busy when too many were unknown.
  status expect_token(token_kind kind, const std::string& secret_hash);

  /// A stream of another member has come in by an upgrade. @errors errc::forbidden
  status accept_link(const std::string& fingerprint, std::shared_ptr<tls::stream> stream);
  // --- what clients are shown

  /// A pair that will count once the log says so.
  [[nodiscard]] status stage_certificate(const tls::pem_pair& next) const;
  void drop_staged_certificate() const;
  void show_certificate(const tls::pem_pair& pair);

  // --- leaving it
  /// What the server of this certificate is told if it was taken out as member `id`: it may have
  /// joined again since.
  [[nodiscard]] std::optional<removal_notice> notice_for(const std::string& fingerprint,
                                                         member_id id) const;
  /// Whether it is no member and the log needs it no more.
  [[nodiscard]] bool is_out(member_id id) const;

  /// This server was taken out. An empty one is made new at once, another by hand.
  void learn_removal(const removal_notice& notice);
  /// Set if this server was taken out and still holds what it had: nothing is served then.
  [[nodiscard]] std::optional<std::string> why_removed() const;
  /// Returns whether this server was removed by force, or left out of a recovery.
  [[nodiscard]] bool is_former_member() const;
  /// Returns whether this server was removed, and may become empty without an operator.
  [[nodiscard]] bool awaits_reset() const;
  /// Becomes a new empty server; the old state is kept aside. Blocks.
  void reset();

  /// TLS to another member, authenticated both ways.
  result<std::shared_ptr<tls::stream>> dial_member(const std::string& address,
                                                   const std::string& fingerprint,
                                                   clock::time_point deadline) const;
  /// The same for one request; an earlier connection is used again.
  result<tls::way> way_to(const member& to, clock::time_point deadline) const;

private:
  status load_certificates();
  [[nodiscard]] status check_reachable() const;
  [[nodiscard]] status check_empty() const;
  status begin_new(bool bootstrap);
  status run_member();
  status ensure_bootstrapped(bool enabled);
  void refresh_trust();
  void when_changed(const row_changes& changes);
  void show_standing(bool is_condemned);
  void show_damage();
  void note_standing(member_id id, bool is_condemned) const;
  void finish_join_if_applied();
  status join_alone(const join_intent& intent, bool was_asked);

  [[nodiscard]] result<join_token> check_intent(const join_intent& intent) const;
  [[nodiscard]] result<std::optional<std::string>> send_join_request(const char* route,
                                                                     const join_intent& intent,
                                                                     const join_token& token) const;
  status ask_to_join(const join_intent& intent, const join_token& token);
  status take_over(const codec::join_accepted& accepted);
  [[nodiscard]] link::links_settings link_settings();
  result<std::shared_ptr<tls::stream>> dial_link(const link::peer& to,
                                                 const link::dial_patience& timeouts);
  void note_refusal(const link::peer& by);
  int knock(const link::peer& at);
  void look_for_own_removal();
  [[nodiscard]] result<tls::pem_pair> load_shown() const;
  void follow_certificate();
  void when_members_changed();
  void end_runtime();
  void note_epoch(const link::peer& of, const codec::hello& own, const codec::hello& theirs);
  status fetch_snapshot(const link::peer& leader, log_index offered,
                        const std::stop_token& stop) const;

  caf::actor_system& system_;
  node_settings with_;
  tls::pem_pair own_;
  storage::published<const tls::pem_pair> shown_{std::make_shared<tls::pem_pair>()};
  storage::published<const std::string> address_{std::make_shared<std::string>(with_.address)};
  std::shared_ptr<tls::server_contexts> contexts_;
  trust trust_;
  /// Limits the lookups of unknown tokens, each of which costs the cluster a read index.
  storage::rate_limit strangers_{limits::token_tries_max};
  operations operations_;
  storage::published<runtime> runtime_;
  const clock::time_point started_ = clock::now();
  std::atomic<bool> stopping_{false};
  std::atomic<bool> is_condemned_{false};
  std::atomic<bool> is_superseded_{false};          ///< by a recovery
  storage::shared_map<member_id, int> refused_by_;  ///< how often
  mutable tls::kept_streams kept_;
  storage::published<const removal_notice> removed_;
  std::atomic<bool> is_removed_{false};  ///< `removed_` is set: requests look at no lock
  storage::shared_map<member_id, bool> other_epochs_;  ///< members that were told of
  std::optional<join_intent> interrupted_join_;        ///< written only at the start
  std::atomic<bool> has_interrupted_join_{false};
  identity_guard identity_;
};

}  // namespace muster::node
