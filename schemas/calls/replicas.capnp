@0xd6a0b3294bc0bea2;
# actors/replicas/calls.hpp describes these messages. Members of different releases exchange them: only append fields, and rename no struct.
using Cxx = import "/capnp/c++.capnp";
using Records = import "../records.capnp";
using Rpc = import "rpc.capnp";
$Cxx.namespace("muster::wire");

struct EnsureImage { of @0 :Rpc.ObjectRef; fingerprint @1 :Text; }
struct ReceiveImage { of @0 :Rpc.ObjectRef; fingerprint @1 :Text; }
struct DataAge { agoMs @0 :UInt64; capturedMs @1 :UInt64; }
struct ReplicaDescription { isComplete @0 :Bool; generation @1 :UInt64; tree @2 :Text; number @3 :UInt64; ageMs @4 :UInt64;
  volumes @5 :List(Records.Pair); image @6 :Text; lacksImage @7 :Bool; pool @8 :Text; parts @9 :List(Records.Pair);
  supportsMirrors @10 :Bool; mark @11 :Text; clockMs @12 :UInt64; }
struct DescribeReplica { of @0 :Rpc.ObjectRef; still @1 :UInt64; age @2 :DataAge; }
struct ReceiveSync { of @0 :Rpc.ObjectRef; pool @1 :Text; bytes @2 :UInt64; age @3 :DataAge; }
struct ListReplica { of @0 :Rpc.ObjectRef; pool @1 :Text; seeds @2 :Text; }
struct OpenReplica { of @0 :Rpc.ObjectRef; number @1 :UInt64; generation @2 :UInt64; }
struct UnchangedReplica { of @0 :UInt64; generation @1 :UInt64; number @2 :UInt64; }
struct ConfirmReplicas { replicas @0 :List(UnchangedReplica); age @1 :DataAge; }
struct ConfirmedReplicas { accepted @0 :List(UInt64); clockMs @1 :UInt64; }
struct PrepareFailover { of @0 :Rpc.ObjectRef; }
struct CompareReplica { of @0 :Rpc.ObjectRef; generation @1 :UInt64; tree @2 :Text; number @3 :UInt64; ageMs @4 :UInt64; }
struct FindLaterFiles { of @0 :Rpc.ObjectRef; }
struct LaterFiles { generation @0 :UInt64; }
