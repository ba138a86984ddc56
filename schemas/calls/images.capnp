@0x8294569b403c8907;
# actors/images/calls.hpp describes these messages. Members of different releases exchange them: only append fields, and rename no struct.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("muster::wire");

struct ListChunks { fingerprint @0 :Text; }
struct ReadImage { fingerprint @0 :Text; first @1 :UInt64; bytes @2 :UInt64; }
struct CheckImage { fingerprint @0 :Text; }
struct FetchImage { fingerprint @0 :Text; sources @1 :List(UInt64); }
