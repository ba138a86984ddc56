@0xe84b19c7d2a6f035;
# actors/maintenance/calls.hpp describes these messages. Members of different releases exchange them: only append fields, and rename no struct.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("muster::wire");

struct ConfirmSuspension { }
struct PrepareShutdown { coordinator @0 :UInt64; }
struct StopInstances { ids @0 :List(UInt64); }
struct FinishShutdown { }
