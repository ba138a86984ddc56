@0xb4a8e0f5d17c2903;
# The commands in the Raft log. Fields may only be added, and the default value of a new field must
# mean the behavior of earlier releases.
using Cxx = import "/capnp/c++.capnp";
using import "records.capnp".Row;
using import "records.capnp".Pair;
using import "records.capnp".Requestor;
using import "records.capnp".RowKey;
using import "records.capnp".MemberKey;
$Cxx.namespace("muster::wire");

struct HealthChange { about @0 :UInt64; isOffline @1 :Bool; silentSinceMs @2 :UInt64; level @3 :UInt32; }
struct RoleChange { about @0 :UInt64; role @1 :Text; reason @2 :Text; }
struct ReportPart {
  key @0 :RowKey;
  member @1 :UInt64;
  version @2 :UInt64;
  state @3 :UInt8;
  reason @4 :Text;
  config @5 :List(Pair);
}
struct RaiseWarning {
  type @0 :Text;
  location @1 :UInt64;
  about @2 :RowKey;
  message @3 :Text;
  weight @4 :UInt8;
  needsOperator @5 :Bool;
}
struct SettleWarning { type @0 :Text; location @1 :UInt64; about @2 :RowKey; }

struct RecoverCluster { epochCounter @0 :UInt64; epochRandom @1 :UInt64; survivor @2 :UInt64; dead @3 :List(UInt64); }

struct Command {
  member @0 :UInt64;
  incarnation @1 :UInt64;
  sequence @2 :UInt64;
  who @3 :Requestor;
  trace @4 :Text;
  union {
    bootstrap :group {
      uuid @5 :Text;
      epochRandom @6 :UInt64;
      first @7 :Row;
      enabled @8 :Bool;
      clusterCertificate @9 :Text;
      level @66 :UInt32 = 1;
    }
    enableCluster :group { name @10 :Text; address @11 :Text; certificate @12 :Text; }
    createObject @13 :Row;
    replaceObject :group { value @14 :Row; expected @15 :UInt64; }
    eraseObject :group { key @16 :RowKey; expected @17 :UInt64; }
    renameObject :group { key @18 :RowKey; name @19 :Text; }
    setConfig :group {
      changes @20 :List(Pair);
      expected @21 :UInt64;
      ownOf @45 :UInt64;
      ownChanges @46 :List(Pair);
    }
    claimToken :group { secretHash @22 :Text; fingerprint @23 :Text; }
    redeemToken :group { secretHash @24 :Text; value @25 :Row; }
    joinMember :group { secretHash @26 :Text; value @27 :Row; config @63 :List(MemberKey); }
    moveInstance :group { key @28 :RowKey; owner @29 :UInt64; lostGeneration @82 :UInt64; }
    wantInstance :group { key @30 :RowKey; wanted @31 :UInt8; action @32 :Text; resume @100 :UInt8; config @119 :List(Pair); }
    reportInstance :group { key @33 :RowKey; generation @34 :UInt64; status @35 :UInt8; action @36 :Text; }
    locateImage :group { key @37 :RowKey; member @38 :UInt64; present @39 :Bool; unpackedBytes @134 :UInt64; }
    dropOutdated @40 :Void;
    noteMember :group { about @41 :UInt64; condemned @42 :Bool; }
    noteHealth @43 :List(HealthChange);
    noteRoles @44 :List(RoleChange);
    putGroup :group {
      value @47 :Row;
      isNew @48 :Bool;
      setsMembers @49 :Bool;
      members @50 :List(Text);
      expected @51 :UInt64;
    }
    removeMember :group { who @52 :UInt64; force @53 :Bool; }
    relocateMember :group { who @54 :UInt64; address @55 :Text; }
    setClusterCertificate :group {
      certificate @56 :Text;
      fingerprint @57 :Text;
      sealed @58 :List(Pair);
      expected @59 :UInt64;
    }
    reportPart @60 :ReportPart;
    raiseWarning @61 :RaiseWarning;
    settleWarning @62 :SettleWarning;
    recoverCluster @64 :RecoverCluster;
    raiseLevel @65 :UInt32;
    restoreInstance :group {
      restored @67 :RowKey;
      generation @68 :UInt64;
      from @69 :UInt64;
      tree @70 :Text;
      replaces @83 :Text;
    }
    carryInstance :group { carried @71 :RowKey; to @72 :UInt64; unchangedSince @73 :UInt64; volumes @96 :List(Pair); }
    turnMember :group { turned @74 :UInt64; was @75 :UInt8; becomes @76 :UInt8; }
    remakeObject :group {
      remade @77 :RowKey;
      unchangedSince @78 :UInt64;
      value @79 :Row;
      replacesKept @80 :Bool;
      kept @81 :List(Row);
      replaces @120 :RowKey;
    }
    placeReplicas :group { replicated @84 :RowKey; generation @85 :UInt64; holders @86 :List(UInt64); }
    seedReplica :group { seeded @87 :RowKey; generation @88 :UInt64; tree @89 :Text; holder @90 :UInt64; volumes @121 :List(UInt64); }
    healInstance :group {
      healed @91 :RowKey;
      to @92 :UInt64;
      lostGeneration @93 :UInt64;
      lostMs @94 :UInt64;
      volumes @97 :List(Pair);
      isRequested @101 :Bool;
      wanted @102 :UInt8;
      tree @103 :Text;
      hasEarlierRoot @122 :Bool;
      image @123 :Text;
      claim @124 :Text;
    }
    leaseAddresses :group { holder @95 :RowKey; }
    noteVault @98 :Row;
    reportHost @99 :Row;
    planEvacuation @104 :Row;
    recordRevision @105 :Row;
    assignGateway :group { uplink @106 :UInt64; term @107 :UInt64; gateway @108 :UInt64; }
    claimDevices :group { claimant @109 :RowKey; generation @110 :UInt64; isRunning @111 :Bool; }
    setRole :group { subject @112 :Text; scope @113 :UInt64; role @114 :UInt8; }
    recordEvents :group { events @115 :List(Row); }
    storeProgress @116 :Row;
    announceProblem :group { problem @117 :Row; text @118 :Text; }
    noteVolumeReplica :group { volume @125 :UInt64; holder @126 :UInt64; keptMs @127 :UInt64; isDropped @128 :Bool; }
    promoteVolume :group { promoted @129 :RowKey; unchangedSince @130 :UInt64; to @131 :UInt64; pool @132 :UInt64; uuids @133 :List(Pair); }
    recordPosition :group { positioned @135 :RowKey; lineage @136 :Text; position @137 :UInt64; version @138 :UInt64; fault @139 :UInt8; message @140 :Text; hasLostRecords @141 :Bool; }
    noteNewerReplica :group { replicated @142 :RowKey; lineage @143 :Text; holder @144 :UInt64; hasDiverged @145 :Bool; message @146 :Text; }
    acceptFiles :group { accepted @147 :Row; unchangedSince @148 :UInt64; kept @149 :List(Row); position @150 :UInt64; }
    adoptReplica :group { adopted @151 :Row; holder @152 :UInt64; kept @153 :List(Row); keptMs @154 :UInt64; }
  }
}
