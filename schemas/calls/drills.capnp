@0xd31f7a52c8e94b61;
# actors/drills/calls.hpp describes these messages. Members of different releases exchange them: only append fields, and rename no struct.
using Cxx = import "/capnp/c++.capnp";
using Rpc = import "rpc.capnp";
$Cxx.namespace("muster::wire");

struct RunDrill { of @0 :Rpc.ObjectRef; vault @1 :UInt64; check @2 :Text; obstacle @3 :Text; remarks @4 :List(Text); }
struct FetchReplicaList { of @0 :Rpc.ObjectRef; on @1 :UInt64; mark @2 :Text; }
struct CancelDrill {}
