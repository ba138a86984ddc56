@0xa4d7c31b5e9f2068;
# The messages that members exchange to choose the member on which an instance is placed.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("muster::wire");
using Records = import "records.capnp";

struct Load { cpus @0 :UInt64; memory @1 :UInt64; disk @2 :UInt64; pool @3 :Text; beside @4 :Text; }
struct Together { isCompact @0 :Bool; overDomains @1 :Bool; isStrict @2 :Bool; }
struct Bounds {
  architecture @0 :Text;
  group @1 :Text;
  allowedGroups @2 :List(Text);
  takes @3 :Load;
  near @4 :Together;
  byResources @5 :Bool;
  mustFit @6 :Bool;
  awayFrom @7 :UInt64;
  withoutMachines @8 :List(UInt64);
  emulating @9 :List(UInt64);
  unsuitable @10 :List(UInt64);
  tieSeed @11 :UInt64;
}
struct DeviceRequest { devices @0 :List(Records.Device); isExclusive @1 :Bool; }
struct PlacementWish {
  project @0 :UInt64;
  name @1 :Text;
  bounds @2 :Bounds;
  target @3 :UInt64;
  onlyLook @4 :Bool;
  isGivenUp @5 :Bool;
  devices @6 :DeviceRequest;
  willStart @7 :Bool;
  copiedOn @8 :UInt64;
}
struct Verdict {
  id @0 :UInt64;
  name @1 :Text;
  rejectedBy @2 :Text;
  instances @3 :UInt64;
  beside @4 :UInt64;
  full @5 :UInt64;
}
struct Pending { project @0 :UInt64; name @1 :Text; on @2 :UInt64; }
struct Placement {
  chosen @0 :UInt64;
  verdicts @1 :List(Verdict);
  others @2 :UInt64;
  coming @3 :List(Pending);
}
struct Room { total @0 :UInt64; used @1 :UInt64; }
struct PoolRoom { name @0 :Text; space @1 :Room; }
struct InstanceUse { home @0 :UInt64; id @1 :UInt64; memory @2 :UInt64; milliCpus @3 :UInt64; }
struct MemberLoad {
  of @0 :UInt64;
  cpus @1 :Room;
  memory @2 :Room;
  pools @3 :List(PoolRoom);
  movable @4 :List(InstanceUse);
  hangingPools @5 :List(Text);
}
