@0xd92b7c40e6f81a35;
# The messages between members. Fields may only be added, and the default value of a new field must
# mean the behavior of earlier releases.
using Cxx = import "/capnp/c++.capnp";
using import "records.capnp".MemberKey;
using import "records.capnp".Pair;
$Cxx.namespace("muster::wire");

struct Configuration {
  voters @0 :List(UInt64);
  outgoing @1 :List(UInt64);
  standbys @2 :List(UInt64);
  spares @3 :List(UInt64);
}
struct HardState {
  term @0 :UInt64;
  vote @1 :UInt64;
  isRepairing @2 :Bool;
  # In the first record of a log file: the offset at which the records of the previous file end,
  # and the last index of the log at that point.
  previousFileEnd @3 :UInt64;
  previousLastIndex @4 :UInt64;
}
struct SnapshotMeta {
  index @0 :UInt64;
  term @1 :UInt64;
  stampMs @2 :UInt64;
  members @3 :Configuration;
  digest @4 :UInt64;
}
struct Entry {
  term @0 :UInt64;
  index @1 :UInt64;
  kind @2 :UInt8;
  stampMs @3 :UInt64;
  payload @4 :Data;           # an encoded Command, in whole 8-byte words
  members @5 :Configuration;
}
struct RaftMessage {
  from @0 :UInt64;
  to @1 :UInt64;
  term @2 :UInt64;
  union {
    voteRequest :group { isPre @3 :Bool; disruptive @4 :Bool; lastIndex @5 :UInt64; lastTerm @6 :UInt64; }
    voteResponse :group { isPre @7 :Bool; granted @8 :Bool; }
    appendRequest :group {
      previousIndex @9 :UInt64;
      previousTerm @10 :UInt64;
      commit @11 :UInt64;
      entries @12 :List(Entry);
    }
    appendResponse :group {
      rejected @13 :Bool;
      match @14 :UInt64;
      rejectedAt @15 :UInt64;
      hintIndex @16 :UInt64;
      hintTerm @17 :UInt64;
    }
    heartbeat :group { commit @18 :UInt64; readRound @19 :UInt64; }
    heartbeatResponse :group { readRound @20 :UInt64; applied @21 :UInt64; }
    readRequest :group { tag @22 :UInt64; }
    readResponse :group { tag @23 :UInt64; refused @24 :Bool; index @25 :UInt64; }
    snapshotOffer @26 :SnapshotMeta;
    timeoutNow @27 :Void;
  }
  # A log index and the running checksum of the state at that index. In a response, they describe
  # the sender's state. In a heartbeat, they name the entry at which the receiver has diverged.
  chainIndex @28 :UInt64;
  chainDigest @29 :UInt64;
  condemned @30 :Bool;        # in a heartbeatResponse: the sender's state has diverged
}

# The first message that each side sends in a session between two members.
struct Hello {
  protocolLowest @0 :UInt32;
  protocolHighest @1 :UInt32;
  clusterUuid @2 :Text;
  epochCounter @3 :UInt64;
  epochRandom @4 :UInt64;
  member @5 :UInt64;
  incarnation @6 :UInt64;
  term @7 :UInt64;
  level @8 :UInt32;
  version @9 :Text;
}

# Tells the peer what the sender needs from this session in a large cluster. Sent again whenever a
# field changes.
struct Presence {
  isNeedless @0 :Bool;        # the sender does not need this session
  isDeaf @1 :Bool;            # no client of the sender listens for operations of other members
  # The members that the sender has a session with; empty if other members report that.
  hears @2 :List(UInt64);
  isPatient @3 :Bool;         # the sender needs only infrequent keepalives (beats)
}

# Identifies an event that the Raft log does not carry. Each run of a member has a random number,
# and numbers its events from 1.
struct EventPosition { origin @0 :UInt64; run @1 :UInt64; sequence @2 :UInt64; }
struct NumberedEvent {
  origin @0 :UInt64;
  run @1 :UInt64;
  sequence @2 :UInt64;
  ageUs @3 :UInt64;           # at sending
  event @4 :Data;             # a MemberEvent of calls/reports.capnp; empty: only the origin's position
}

# Any message of a session after the Hello. Messages arrive in order, and at most once.
struct LinkMessage {
  sequence @0 :UInt64;
  session @1 :UInt64;         # chosen by the connecting side; messages with another id are dropped
  acknowledged @2 :UInt64;    # the highest sequence that the sender has received in this session
  deadlineMs @3 :UInt64;      # the milliseconds that were left at sending; 0: no deadline
  union {
    hello @4 :Hello;
    beat @5 :Void;
    raft @6 :RaftMessage;
    submit :group { tag @7 :UInt64; command @8 :Data; }
    submitRefused :group { tag @9 :UInt64; code @10 :UInt8; text @11 :Text; }
    operationEvent @12 :Text; # an Incus event as JSON, which the receiver shows to its clients
    # False announces that the sender stops soon. True is the leader's answer that the stopping
    # member's roles were handed over, as far as possible.
    handOver @13 :Bool;
    presence @15 :Presence;
    eventForAll @16 :Text;    # like operationEvent, but the receiver forwards it to all who listen
    # Replaces operationEvent and eventForAll from format level 11. `event` is a MemberEvent of
    # calls/reports.capnp.
    memberEvent :group { event @17 :Data; isForAll @18 :Bool; }
    # The event hubs exchange the next three messages. They replace memberEvent from format level 12.
    eventSubscription :group {
      id @19 :UInt64;         # 0 cancels the sender's subscription
      wantsAll @20 :Bool;     # also the events that the receiver gets from other members
      positions @21 :List(EventPosition);  # the last events that the sender has
    }
    eventBatch :group {
      subscription @22 :UInt64;
      events @23 :List(NumberedEvent);
      # The sorted members whose events the sender passes on, including itself; empty: unchanged.
      origins @24 :List(UInt64);
    }
    eventReceipt :group { subscription @25 :UInt64; bytes @26 :UInt64; }
  }
  wallMs @14 :UInt64;         # in a beat: the sender's wall clock
}

# The request of a server that joins the cluster, followed by the response. Both use HTTPS.
struct JoinRequest {
  name @0 :Text;
  address @1 :Text;
  architecture @2 :Text;
  # The join token's secret; empty if this certificate has claimed the token.
  secret @3 :Text;
  memberConfig @4 :List(MemberKey);
}
struct Peer { id @0 :UInt64; name @1 :Text; address @2 :Text; fingerprint @3 :Text; }
struct JoinAccepted {
  member @0 :UInt64;
  clusterUuid @1 :Text;
  epochCounter @2 :UInt64;
  epochRandom @3 :UInt64;
  certificate @4 :Text;       # the content of cluster.crt
  key @5 :Text;               # the content of cluster.key
  peers @6 :List(Peer);
}

# Describes a Raft snapshot before its chunks are transferred. The SHA-256 of this manifest is the
# snapshot's id.
struct SnapshotManifest {
  index @0 :UInt64;           # the last log entry that the snapshot includes
  chunkBytes @1 :UInt32;      # the size of every chunk except the last of each file
  files @2 :List(SnapshotFile);
}
struct SnapshotFile {
  name @0 :Text;
  sizeBytes @1 :UInt64;
  digests @2 :Data;           # the concatenated SHA-256 digests of the file's chunks
}

# The state of one named concern, which may consist of several actors.
struct ActorReport {
  name @0 :Text;
  waitedUs @1 :UInt64;        # for the slowest answer, or so far
  facts @2 :List(Pair);
  stuck @3 :List(Text);       # the actors that did not answer in time
  stopped @4 :List(Text);     # the actors that do not run
}

# A member's response to `muster probe`.
struct ProbeReport {
  name @0 :Text;
  version @1 :Text;
  role @2 :Text;
  term @3 :UInt64;
  leader @4 :Text;
  commit @5 :UInt64;
  applied @6 :UInt64;
  members @7 :List(Text);
  uptimeMs @8 :UInt64;
  actors @9 :List(ActorReport);
}
