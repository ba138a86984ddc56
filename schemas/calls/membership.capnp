@0xc4f1d3a79b52e816;
# actors/membership/calls.hpp describes these messages. Members of different releases exchange them: only append fields, and rename no struct.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("muster::wire");

struct CertificatePair { certificate @0 :Text; key @1 :Text; }
struct GetCertificate { }
struct StageCertificate { pair @0 :CertificatePair; }
struct DropStagedCertificate { }
struct NotifyRemoval { text @0 :Text; forced @1 :Bool; }
