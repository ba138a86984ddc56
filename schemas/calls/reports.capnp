@0xd86177933d9493c2;
# http/reports/calls.hpp describes these messages. Members of different releases exchange them: only append fields, and rename no struct.
using Cxx = import "/capnp/c++.capnp";
using Records = import "../records.capnp";
$Cxx.namespace("muster::wire");

struct InstanceState { of @0 :UInt64; json @1 :Text; }
struct InstanceStates { all @0 :List(InstanceState); }
struct ListInstanceStates { only @0 :UInt64; }
struct RunningOperation { uuid @0 :Text; project @1 :Text; json @2 :Text; }
struct RunningOperations { all @0 :List(RunningOperation); }
struct ListOperations { }
struct DhcpLease { hostname @0 :Text; hwaddr @1 :Text; address @2 :Text; type @3 :Text; location @4 :Text; }
struct DhcpLeases { all @0 :List(DhcpLease); }
struct ListLeases { project @0 :Text; network @1 :Text; }
struct ReadAclLog { project @0 :Text; acl @1 :Text; }
struct ListDeleted { }
struct ReportMember { }
struct ReportHostState { name @0 :Text; }
struct ReportHostResources { }
struct ReportOverview { isSummary @0 :Bool; }
struct UsagePoint {
  timeS @0 :UInt64; cpu @1 :UInt64; memory @2 :UInt64; diskRead @3 :UInt64; diskWritten @4 :UInt64; networkReceived @5 :UInt64; networkSent @6 :UInt64;
  subject @7 :UInt64;
}
struct UsageHistory { points @0 :List(UsagePoint); problem @1 :Text; }
struct ReadUsage { period @0 :Text; subjectId @1 :UInt64; }
struct OperationResources { kind @0 :Text; urls @1 :List(Text); }
struct OperationUpdate {
  uuid @0 :Text; kind @1 :UInt32; description @2 :Text; project @3 :Text; location @4 :Text; createdMs @5 :UInt64; updatedMs @6 :UInt64;
  statusCode @7 :UInt32; resources @8 :List(OperationResources); metadataJson @9 :Text; mayCancel @10 :Bool; error @11 :Text;
}
struct AuditedAction {
  timeMs @0 :UInt64; action @1 :Text; project @2 :Text; source @3 :Text; context @4 :List(Records.Pair);
  username @5 :Text; protocol @6 :Text; address @7 :Text; location @8 :Text;
}
struct LoggedLine { timeMs @0 :UInt64; level @1 :Text; text @2 :Text; location @3 :Text; isAcl @4 :Bool; }
struct MemberEvent { union { operation @0 :OperationUpdate; action @1 :AuditedAction; line @2 :LoggedLine; } }
