@0xabcea54760c47fb2;
# actors/vaults/calls.hpp describes these messages. Members of different releases exchange them: only append fields, and rename no struct.
using Cxx = import "/capnp/c++.capnp";
using Records = import "../records.capnp";
using Rpc = import "rpc.capnp";
$Cxx.namespace("muster::wire");

struct VaultJobRef { vault @0 :UInt64; job @1 :Text; }
struct SavingOutcome { id @0 :Text; bytes @1 :UInt64; timeMs @2 :UInt64; error @3 :Text; }
struct SaveToVault { partOf @0 :VaultJobRef; of @1 :Rpc.ObjectRef; volume @2 :Bool; waits @3 :Bool; afterMs @4 :UInt64; }
struct CheckBackup { partOf @0 :VaultJobRef; id @1 :Text; }
struct NameMapping { names @0 :List(Records.Pair); }
struct RestoreStep {
  id @0 :Text; timeMs @1 :UInt64; origin @2 :Text; volume @3 :Text; project @4 :Text; name @5 :Text; pools @6 :NameMapping; networks @7 :NameMapping;
  copy @8 :Bool; copiesVolumes @9 :Bool; oneOfMany @10 :Bool; starts @11 :Bool; ignoresSpace @12 :Bool; dryRun @13 :Bool; step @14 :Text;
}
struct RestoreFromVault { partOf @0 :VaultJobRef; step @1 :RestoreStep; }
struct CancelVaultWork { partOf @0 :VaultJobRef; }
struct CancelledVaultWork { cancelled @0 :UInt64; }
