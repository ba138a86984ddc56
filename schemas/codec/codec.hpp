#pragma once
#include "schemas/basic/blob.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/commands.hpp"
#include "schemas/raft_types.hpp"
#include "schemas/records.hpp"

#include <string>
#include <string_view>
#include <variant>

/// Plain values <-> Cap'n Proto. Each decode checks bounds and gives errc::corrupt on bad bytes.
namespace muster::codec {

blob encode(const object& row);
result<object> decode_row(std::string_view bytes);

blob encode(const command& c);
result<command> decode_command(const blob& bytes);
/// First format that has all that is set in it: the cluster acts at that level before anybody
/// writes it.
std::uint32_t level_of(const object& row);
std::uint32_t level_of(const command_body& body);

/// One log entry as kept on disk.
blob encode(const raft::entry& e);
result<raft::entry> decode_entry(std::string_view bytes);
blob encode(const raft::hard_state& h);
result<raft::hard_state> decode_hard_state(std::string_view bytes);
/// The first item of a log file. Its encoding is also a valid hard state. Earlier releases wrote
/// only the hard state, which leaves the other fields 0.
struct log_file_header {
  raft::hard_state hard;
  std::uint64_t previous_file_end = 0;  ///< the offset behind the previous file's last record
  log_index previous_last_index{};      ///< the end of the log when this file was begun
};
blob encode(const log_file_header& header);
result<log_file_header> decode_log_file_header(std::string_view bytes);
blob encode(const raft::snapshot_meta& m);
result<raft::snapshot_meta> decode_snapshot_meta(std::string_view bytes);

/// First message of a session; says who speaks and what it can.
struct hello {
  std::uint32_t protocol_lowest = 1;
  std::uint32_t protocol_highest = 1;
  std::string cluster_uuid;
  std::uint64_t epoch_counter = 0;
  std::uint64_t epoch_random = 0;
  member_id member;
  incarnation started;
  raft_term term;
  std::uint32_t level = 1;
  std::string version;
  bool operator==(const hello&) const = default;
};
#define FIELDS_hello(F)                                                                           \
  F(protocol_lowest, ProtocolLowest), F(protocol_highest, ProtocolHighest),                       \
      F(cluster_uuid, ClusterUuid), F(epoch_counter, EpochCounter), F(epoch_random, EpochRandom), \
      F(member, Member), F(started, Incarnation), F(term, Term), F(level, Level),                 \
      F(version, Version)
struct beat {
  std::uint64_t wall_ms = 0;  ///< the sender's clock, ms since the epoch; 0: not told
  bool operator==(const beat&) const = default;
};
struct submit {
  std::uint64_t tag = 0;
  blob command;
};
#define FIELDS_submit(F) F(tag, Tag), F(command, Command)
struct submit_refused {
  std::uint64_t tag = 0;
  failure why;
};
struct operation_event {
  std::string json;
};
#define FIELDS_operation_event(F) F(json, OperationEvent)
/// From a member that stops soon: others take over what it is. The leader's answer: done, as far as
/// may be.
struct hand_over {
  bool is_done = false;
};
#define FIELDS_hand_over(F) F(is_done, HandOver)
/// In a large cluster: how the sender stands to this session.
struct presence {
  bool is_needless = false;
  bool is_deaf = false;            ///< nobody there listens to operations of other members
  std::vector<member_id> hears{};  ///< it has a session with them; empty: others tell that
  bool is_patient = false;         ///< it can do with a beat each `limits::rare_beat_period`
  bool operator==(const presence&) const = default;
};
#define FIELDS_presence(F) \
  F(is_needless, IsNeedless), F(is_deaf, IsDeaf), F(hears, Hears), F(is_patient, IsPatient)
/// An `operation_event` that the receiver passes on to all who listen.
struct event_for_all {
  std::string json;
};
#define FIELDS_event_for_all(F) F(json, EventForAll)
/// An event for the clients of other members, which the HTTP layer has encoded.
struct member_event {
  blob event;
  bool is_for_all = false;  ///< the receiver passes the event on to all who listen
};
#define FIELDS_member_event(F) F(event, Event), F(is_for_all, IsForAll)
// The messages of the event hubs; messages.capnp describes their fields.
struct event_position {
  member_id origin;
  std::uint64_t run = 0;
  std::uint64_t sequence = 0;
};
#define FIELDS_event_position(F) F(origin, Origin), F(run, Run), F(sequence, Sequence)
struct numbered_event {
  member_id origin;
  std::uint64_t run = 0;
  std::uint64_t sequence = 0;
  std::uint64_t age_us = 0;
  blob event;
};
#define FIELDS_numbered_event(F) \
  F(origin, Origin), F(run, Run), F(sequence, Sequence), F(age_us, AgeUs), F(event, Event)
struct event_subscription {
  std::uint64_t id = 0;
  bool wants_all = false;
  std::vector<event_position> positions{};
};
#define FIELDS_event_subscription(F) F(id, Id), F(wants_all, WantsAll), F(positions, Positions)
struct event_batch {
  std::uint64_t subscription = 0;
  std::vector<numbered_event> events{};
  std::vector<member_id> origins{};
};
#define FIELDS_event_batch(F) F(subscription, Subscription), F(events, Events), F(origins, Origins)
struct event_receipt {
  std::uint64_t subscription = 0;
  std::uint64_t bytes = 0;
};
#define FIELDS_event_receipt(F) F(subscription, Subscription), F(bytes, Bytes)
/// All that a session carries, in the order of messages.capnp. G has a group or struct of fields
/// there, V one field; H is written by hand in the codec.
#define ALL_LINK_BODIES(G, V, H)           \
  G(hello, Hello)                          \
  H(beat, Beat)                            \
  H(raft::message, Raft)                   \
  G(submit, Submit)                        \
  H(submit_refused, SubmitRefused)         \
  V(operation_event, OperationEvent)       \
  V(hand_over, HandOver)                   \
  G(presence, Presence)                    \
  V(event_for_all, EventForAll)            \
  G(member_event, MemberEvent)             \
  G(event_subscription, EventSubscription) \
  G(event_batch, EventBatch)               \
  G(event_receipt, EventReceipt)
using link_body = variant_of<void ALL_LINK_BODIES(AS_TYPE, AS_TYPE, AS_TYPE)>;
inline bool is_for_event_hub(const link_body& body) {
  return std::holds_alternative<event_subscription>(body) ||
         std::holds_alternative<event_batch>(body) || std::holds_alternative<event_receipt>(body);
}
struct link_message {
  std::uint64_t sequence = 0;
  std::uint64_t session = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t deadline_ms = 0;
  link_body body;
};
blob encode(const link_message& m);
/// Payloads of the result share the owner of `bytes`: nothing is copied.
result<link_message> decode_link_message(const blob& bytes);

/// What a joining server sends.
struct join_request {
  std::string name;
  std::string address;
  std::string architecture;
  std::string secret;  ///< of the token; empty if the certificate has claimed it before
  std::vector<member_key> member_config{};
  bool operator==(const join_request&) const = default;
};
#define FIELDS_join_request(F)                                                          \
  F(name, Name), F(address, Address), F(architecture, Architecture), F(secret, Secret), \
      F(member_config, MemberConfig)
/// How to reach a member before the state is here.
struct known_peer {
  member_id id;
  std::string name;
  std::string address;
  std::string fingerprint;
  bool operator==(const known_peer&) const = default;
};
#define FIELDS_known_peer(F) \
  F(id, Id), F(name, Name), F(address, Address), F(fingerprint, Fingerprint)
/// What it gets: all it needs to start as a member.
struct join_accepted {
  member_id member;
  std::string cluster_uuid;
  std::uint64_t epoch_counter = 0;
  std::uint64_t epoch_random = 0;
  std::string certificate;
  std::string key;
  std::vector<known_peer> peers;
  bool operator==(const join_accepted&) const = default;
};
#define FIELDS_join_accepted(F)                                                    \
  F(member, Member), F(cluster_uuid, ClusterUuid), F(epoch_counter, EpochCounter), \
      F(epoch_random, EpochRandom), F(certificate, Certificate), F(key, Key), F(peers, Peers)
blob encode(const join_request& j);
result<join_request> decode_join_request(std::string_view bytes);
blob encode(const join_accepted& j);
result<join_accepted> decode_join_accepted(std::string_view bytes);

/// What a member tells of a snapshot before it gives out chunks of it.
struct snapshot_file {
  std::string name;
  std::uint64_t size_bytes = 0;
  std::string digests;  ///< SHA-256 of each chunk, one behind the other
  bool operator==(const snapshot_file&) const = default;
};
#define FIELDS_snapshot_file(F) F(name, Name), F(size_bytes, SizeBytes), F(digests, Digests)
struct snapshot_manifest {
  log_index index;  ///< the state holds this entry and all before it
  std::uint32_t chunk_bytes = 0;
  std::vector<snapshot_file> files;
  bool operator==(const snapshot_manifest&) const = default;
};
#define FIELDS_snapshot_manifest(F) F(index, Index), F(chunk_bytes, ChunkBytes), F(files, Files)
blob encode(const snapshot_manifest& m);
result<snapshot_manifest> decode_snapshot_manifest(std::string_view bytes);

struct actor_report {
  std::string name{};
  std::uint64_t waited_us = 0;
  string_map facts{};
  std::vector<std::string> stuck{};
  std::vector<std::string> stopped{};
  bool operator==(const actor_report&) const = default;
};
#define FIELDS_actor_report(F) \
  F(name, Name), F(waited_us, WaitedUs), F(facts, Facts), F(stuck, Stuck), F(stopped, Stopped)
/// What a probe is told of a member.
struct probe_report {
  std::string name;
  std::string version;
  std::string role;
  raft_term term;
  std::string leader;
  log_index commit;
  log_index applied;
  std::vector<std::string> members;  ///< those it has a session with, and itself
  std::uint64_t uptime_ms = 0;
  std::vector<actor_report> actors{};  ///< empty from a member of an earlier release
  bool operator==(const probe_report&) const = default;
};
#define FIELDS_probe_report(F)                                                             \
  F(name, Name), F(version, Version), F(role, Role), F(term, Term), F(leader, Leader),     \
      F(commit, Commit), F(applied, Applied), F(members, Members), F(uptime_ms, UptimeMs), \
      F(actors, Actors)
blob encode(const probe_report& p);
result<probe_report> decode_probe_report(const blob& bytes);

}  // namespace muster::codec
