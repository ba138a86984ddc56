@0xac44075627ff6cc9;
# actors/rpc/call.hpp describes these messages. Members of different releases exchange them: only append fields, and rename no struct.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("muster::wire");

struct ObjectRef { project @0 :UInt64; id @1 :UInt64; }
struct CallFailure { code @0 :UInt8; detail @1 :Text; }
struct Flag { value @0 :Bool; }
struct QueryUpload { id @0 :Text; }
struct UploadProgress { bytes @0 :UInt64; }
