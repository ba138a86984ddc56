#include "schemas/codec/codec.hpp"
#include "schemas/codec/fields.hpp"

#include <schemas/messages.capnp.h>

namespace muster::codec {

namespace detail {

MUSTER_FIELDS_OF(raft::configuration, FIELDS_configuration)
MUSTER_FIELDS_OF(raft::hard_state, FIELDS_hard_state)
MUSTER_FIELDS_OF(raft::snapshot_meta, FIELDS_snapshot_meta)

template <>
struct fields<log_file_header> {
  static void put(const log_file_header& header, wire::HardState::Builder to) {
    detail::put(header.hard, to);
    to.setPreviousFileEnd(header.previous_file_end);
    to.setPreviousLastIndex(header.previous_last_index.value);
  }
  static void get(log_file_header& header, wire::HardState::Reader from, const source& in) {
    in.get(header.hard, from);
    header.previous_file_end = from.getPreviousFileEnd();
    header.previous_last_index = {from.getPreviousLastIndex()};
  }
};

template <>
struct fields<raft::entry> {
  static void put(const raft::entry& e, wire::Entry::Builder to) {
    to.setTerm(e.term.value);
    to.setIndex(e.index.value);
    to.setKind(plain(e.kind));
    to.setStampMs(e.stamp_ms);
    to.setPayload(plain(e.payload));
    if (e.members) detail::put(*e.members, to.initMembers());
  }
  static void get(raft::entry& e, wire::Entry::Reader from, const source& in) {
    e.term = {from.getTerm()};
    e.index = {from.getIndex()};
    in.get(e.kind, from.getKind());
    e.stamp_ms = from.getStampMs();
    in.get(e.payload, from.getPayload());
    if (e.kind != raft::entry_kind::configuration) return;
    auto members = std::make_shared<raft::configuration>();
    in.get(*members, from.getMembers());
    e.members = std::move(members);
  }
};

MUSTER_FIELDS_OF(raft::vote_request, FIELDS_vote_request)
MUSTER_FIELDS_OF(raft::vote_response, FIELDS_vote_response)
MUSTER_FIELDS_OF(raft::append_request, FIELDS_append_request)
MUSTER_FIELDS_OF(raft::read_request, FIELDS_read_request)
MUSTER_FIELDS_OF(raft::read_response, FIELDS_read_response)
MUSTER_FIELDS_OF(raft::snapshot_offer, FIELDS_snapshot_offer)

namespace {

/// Where a chain stands lies beside the groups: three messages share it.
void put_chain(const raft::chain_point& at, wire::RaftMessage::Builder to) {
  to.setChainIndex(at.index.value);
  to.setChainDigest(at.digest);
}
raft::chain_point get_chain(wire::RaftMessage::Reader from) {
  return {{from.getChainIndex()}, from.getChainDigest()};
}

}  // namespace

template <>
struct fields<raft::append_response> {
  static void put(const raft::append_response& b, wire::RaftMessage::Builder to) {
    auto in = to.initAppendResponse();
    in.setRejected(b.rejected);
    in.setMatch(b.match.value);
    in.setRejectedAt(b.rejected_at.value);
    in.setHintIndex(b.hint_index.value);
    in.setHintTerm(b.hint_term.value);
    put_chain(b.applied, to);
  }
  static void get(raft::append_response& b, wire::RaftMessage::Reader from, const source&) {
    const auto in = from.getAppendResponse();
    b = {in.getRejected(),    {in.getMatch()},    {in.getRejectedAt()},
         {in.getHintIndex()}, {in.getHintTerm()}, get_chain(from)};
  }
};
template <>
struct fields<raft::heartbeat> {
  static void put(const raft::heartbeat& b, wire::RaftMessage::Builder to) {
    auto in = to.initHeartbeat();
    in.setCommit(b.commit.value);
    in.setReadRound(b.read_round);
    put_chain(b.condemned, to);
  }
  static void get(raft::heartbeat& b, wire::RaftMessage::Reader from, const source&) {
    const auto in = from.getHeartbeat();
    b = {{in.getCommit()}, in.getReadRound(), get_chain(from)};
  }
};
template <>
struct fields<raft::heartbeat_response> {
  static void put(const raft::heartbeat_response& b, wire::RaftMessage::Builder to) {
    auto in = to.initHeartbeatResponse();
    in.setReadRound(b.read_round);
    in.setApplied(b.applied.index.value);
    put_chain(b.applied, to);
    to.setCondemned(b.condemned);
  }
  static void get(raft::heartbeat_response& b, wire::RaftMessage::Reader from, const source&) {
    b = {from.getHeartbeatResponse().getReadRound(), get_chain(from), from.getCondemned()};
  }
};

namespace {

#define RAFT_BODIES(G, V, N)                     \
  G(raft::vote_request, VoteRequest)             \
  G(raft::vote_response, VoteResponse)           \
  G(raft::append_request, AppendRequest)         \
  V(raft::append_response, AppendResponse)       \
  V(raft::heartbeat, Heartbeat)                  \
  V(raft::heartbeat_response, HeartbeatResponse) \
  G(raft::read_request, ReadRequest)             \
  G(raft::read_response, ReadResponse)           \
  V(raft::snapshot_offer, SnapshotOffer)         \
  N(raft::timeout_now, TimeoutNow)

struct raft_union {
  using value = raft::message_body;
  using builder = wire::RaftMessage::Builder;
  using reader = wire::RaftMessage::Reader;
  static constexpr const char* noun = "a raft message";
  RAFT_BODIES(MUSTER_PUT_GROUP, MUSTER_PUT_VALUE, MUSTER_PUT_NONE)
  static constexpr void (*kinds[])(value&, reader, const source&) = {
      RAFT_BODIES(MUSTER_GET_GROUP, MUSTER_GET_VALUE, MUSTER_GET_NONE)};
};

}  // namespace

template <>
struct fields<raft::message> {
  static void put(const raft::message& m, wire::LinkMessage::Builder outer) {
    auto to = outer.initRaft();
    to.setFrom(m.from.value);
    to.setTo(m.to.value);
    to.setTerm(m.term.value);
    std::visit([&](const auto& body) { raft_union::put(body, to); }, m.body);
  }
  static void get(raft::message& m, wire::LinkMessage::Reader outer, const source& in) {
    const auto from = outer.getRaft();
    m.from = {from.getFrom()};
    m.to = {from.getTo()};
    m.term = {from.getTerm()};
    get_one<raft_union>(m.body, from, in);
    const auto* append = std::get_if<raft::append_request>(&m.body);
    if (!append) return;
    auto before = append->previous_index;
    for (const auto& e : append->entries) {
      if (e.index != before + 1) throw unreadable("entries of an append are not consecutive");
      before = e.index;
    }
  }
};

template <>
struct fields<beat> {
  static void put(const beat& b, wire::LinkMessage::Builder to) {
    to.setBeat();
    to.setWallMs(b.wall_ms);
  }
  static void get(beat& b, wire::LinkMessage::Reader from, const source&) {
    b.wall_ms = from.getWallMs();
  }
};
template <>
struct fields<submit_refused> {
  static void put(const submit_refused& s, wire::LinkMessage::Builder outer) {
    auto to = outer.initSubmitRefused();
    to.setTag(s.tag);
    to.setCode(plain(s.why.code));
    to.setText(plain(s.why.detail));
  }
  static void get(submit_refused& s, wire::LinkMessage::Reader outer, const source& in) {
    const auto from = outer.getSubmitRefused();
    s.tag = from.getTag();
    in.get(s.why.code, from.getCode());
    in.get(s.why.detail, from.getText());
  }
};
MUSTER_FIELDS(event_position)
MUSTER_FIELDS(numbered_event)
#define BY_HAND(...)
ALL_LINK_BODIES(MUSTER_FIELDS, MUSTER_FIELDS, BY_HAND)
#undef BY_HAND

namespace {

struct link_union {
  using value = link_body;
  using builder = wire::LinkMessage::Builder;
  using reader = wire::LinkMessage::Reader;
  static constexpr const char* noun = "a message";
  ALL_LINK_BODIES(MUSTER_PUT_GROUP, MUSTER_PUT_VALUE, MUSTER_PUT_VALUE)
  static constexpr void (*kinds[])(value&, reader, const source&) = {
      ALL_LINK_BODIES(MUSTER_GET_GROUP, MUSTER_GET_VALUE, MUSTER_GET_VALUE)};
};

}  // namespace

template <>
struct fields<link_message> {
  static void put(const link_message& m, wire::LinkMessage::Builder to) {
    to.setSequence(m.sequence);
    to.setSession(m.session);
    to.setAcknowledged(m.acknowledged);
    to.setDeadlineMs(m.deadline_ms);
    std::visit([&](const auto& body) { link_union::put(body, to); }, m.body);
  }
  static void get(link_message& m, wire::LinkMessage::Reader from, const source& in) {
    m.sequence = from.getSequence();
    m.session = from.getSession();
    m.acknowledged = from.getAcknowledged();
    m.deadline_ms = from.getDeadlineMs();
    get_one<link_union>(m.body, from, in);
  }
};

MUSTER_FIELDS(join_request)
MUSTER_FIELDS(known_peer)
MUSTER_FIELDS(join_accepted)
MUSTER_FIELDS(snapshot_file)
MUSTER_FIELDS(snapshot_manifest)
MUSTER_FIELDS(actor_report)
MUSTER_FIELDS(probe_report)

}  // namespace detail

using detail::decode_root;
using detail::encode_root;

blob encode(const raft::entry& e) { return encode_root<wire::Entry>(e); }
result<raft::entry> decode_entry(std::string_view bytes) {
  return decode_root<wire::Entry, raft::entry>(blob::copy_of(bytes));
}
blob encode(const raft::hard_state& h) { return encode_root<wire::HardState>(h); }
result<raft::hard_state> decode_hard_state(std::string_view bytes) {
  return decode_root<wire::HardState, raft::hard_state>(blob::copy_of(bytes));
}
blob encode(const log_file_header& header) { return encode_root<wire::HardState>(header); }
result<log_file_header> decode_log_file_header(std::string_view bytes) {
  return decode_root<wire::HardState, log_file_header>(blob::copy_of(bytes));
}
blob encode(const raft::snapshot_meta& m) { return encode_root<wire::SnapshotMeta>(m); }
result<raft::snapshot_meta> decode_snapshot_meta(std::string_view bytes) {
  return decode_root<wire::SnapshotMeta, raft::snapshot_meta>(blob::copy_of(bytes));
}

blob encode(const link_message& m) { return encode_root<wire::LinkMessage, 512>(m); }
result<link_message> decode_link_message(const blob& bytes) {
  return decode_root<wire::LinkMessage, link_message>(bytes);
}

blob encode(const join_request& j) { return encode_root<wire::JoinRequest, 1024>(j); }
result<join_request> decode_join_request(std::string_view bytes) {
  return decode_root<wire::JoinRequest, join_request>(blob::copy_of(bytes));
}
blob encode(const join_accepted& j) { return encode_root<wire::JoinAccepted, 1024>(j); }
result<join_accepted> decode_join_accepted(std::string_view bytes) {
  return decode_root<wire::JoinAccepted, join_accepted>(blob::copy_of(bytes));
}
blob encode(const snapshot_manifest& m) { return encode_root<wire::SnapshotManifest, 1024>(m); }
result<snapshot_manifest> decode_snapshot_manifest(std::string_view bytes) {
  return decode_root<wire::SnapshotManifest, snapshot_manifest>(blob::copy_of(bytes));
}
blob encode(const probe_report& p) { return encode_root<wire::ProbeReport, 1024>(p); }
result<probe_report> decode_probe_report(const blob& bytes) {
  return decode_root<wire::ProbeReport, probe_report>(bytes);
}

}  // namespace muster::codec
