@0x8afc62258e05e17a;
# actors/workflows/calls.hpp describes these messages. Members of different releases exchange them: only append fields, and rename no struct.
using Cxx = import "/capnp/c++.capnp";
using Rpc = import "rpc.capnp";
using Replicas = import "replicas.capnp";
$Cxx.namespace("muster::wire");

struct CatchUp { }
struct AwaitApplied { index @0 :UInt64; }
struct AwaitRoles { index @0 :UInt64; }
struct ReconcileNetworks { project @0 :UInt64; withZones @1 :Bool; }
struct ReportLoad { withMovable @0 :Bool; }
struct VmSupport { runsVms @0 :Bool; hasKvm @1 :Bool; why @2 :Text; lacksPersonalities @3 :Bool; }
struct ReportVmSupport { }
struct ReplicaFact { of @0 :UInt64; replica @1 :Replicas.ReplicaDescription; }
struct ObstacleFact { of @0 :UInt64; why @1 :Text; }
struct MemoryFact { of @0 :UInt64; bytes @1 :UInt64; }
struct HostFacts { hasKvm @0 :Bool; memoryTotal @1 :UInt64; memoryFree @2 :UInt64; silentMs @3 :UInt64; replicas @4 :List(ReplicaFact);
  obstacles @5 :List(ObstacleFact); memoryUsed @6 :List(MemoryFact); sincePreviousRunMs @7 :UInt64; caveats @8 :List(ObstacleFact); }
struct ReportFacts { replicas @0 :List(UInt64); starts @1 :List(UInt64); aboutVms @2 :Bool; aboutMember @3 :UInt64;
  running @4 :List(UInt64); }
struct ImageTransfer { fingerprint @0 :Text; bytesHere @1 :UInt64; bytes @2 :UInt64; }
struct ImageTransfers { member @0 :Text; all @1 :List(ImageTransfer); }
struct ListImageTransfers { }
struct AwaitImageDeletions { }
struct Relocate { of @0 :Rpc.ObjectRef; to @1 :Text; startsLater @2 :Bool; }
struct ReceiveInstance { of @0 :Rpc.ObjectRef; fingerprint @1 :Text; how @2 :UInt8; }
struct CheckArrival { of @0 :Rpc.ObjectRef; }
struct CompleteArrival { of @0 :Rpc.ObjectRef; start @1 :Bool; isResumption @2 :Bool; }
struct ExportLog { of @0 :Rpc.ObjectRef; }
struct FetchLog { of @0 :Rpc.ObjectRef; }
struct AdvanceLiveMove { of @0 :Rpc.ObjectRef; step @1 :UInt8; expected @2 :UInt64; }
struct ConnectToVm { of @0 :Rpc.ObjectRef; forMemory @1 :Bool; }
struct Refresh { of @0 :Rpc.ObjectRef; source @1 :Rpc.ObjectRef; image @2 :Text; tree @3 :Text; withSnapshots @4 :Bool; }
struct BeginRefresh { what @0 :Refresh; }
struct ReceiveRefresh { what @0 :Refresh; how @1 :UInt8; isDifference @2 :Bool; }
struct EndRefresh { what @0 :Refresh; excludesOlder @1 :Bool; }
struct VolumeDirectories { pool @0 :Text; uuids @1 :List(Text); }
struct ReceiveVolumes { what @0 :VolumeDirectories; driverKeys @1 :Text; }
struct CheckVolumes { what @0 :VolumeDirectories; }
struct KeepVolumes { what @0 :VolumeDirectories; }
struct DropVolumes { what @0 :VolumeDirectories; isUnrecorded @1 :Bool; }
struct ReceiveVolumeBackup { of @0 :Rpc.ObjectRef; name @1 :Text; expiresMs @2 :UInt64; volumeOnly @3 :Bool; }
struct ForceDeleteInstance { of @0 :Rpc.ObjectRef; }
struct ForceDeleteVolume { of @0 :Rpc.ObjectRef; }
struct ReconcileApplication { replica @0 :Rpc.ObjectRef; }
struct HandOverVolume { of @0 :Rpc.ObjectRef; to @1 :UInt64; }
