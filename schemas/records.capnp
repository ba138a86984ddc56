@0xe3f1c7b2a9d84601;
# The records of the replicated state on disk. Fields may only be added, and the default value of a
# new field must mean the behavior of earlier releases.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("muster::wire");

struct Pair { key @0 :Text; value @1 :Text; }
struct Device { name @0 :Text; config @1 :List(Pair); }

struct Head {
  id @0 :UInt64;
  project @1 :UInt64;
  created @2 :UInt64;
  modified @3 :UInt64;
  createdMs @4 :UInt64;
  modifiedMs @5 :UInt64;
}

struct Counters { nextObject @0 :UInt64; nextMember @1 :UInt64; nextEvent @2 :UInt64; firstEvent @3 :UInt64; eventBytes @4 :UInt64; }
struct Cluster {
  uuid @0 :Text;
  enabled @1 :Bool;
  certificate @2 :Text;
  level @3 :UInt32 = 1;
  epochCounter @4 :UInt64;
  epochRandom @5 :UInt64;
  fingerprint @6 :Text;
  vrrpId @7 :UInt32;
}
struct ServerConfig { config @0 :List(Pair); }
struct Member {
  name @0 :Text;
  address @1 :Text;
  certificate @2 :Text;
  fingerprint @3 :Text;
  architecture @4 :Text;
  description @5 :Text;
  failureDomain @6 :Text;
  config @7 :List(Pair);
  groups @8 :List(Text);
  roles @9 :List(Text);
  state @10 :UInt8;
  joinSecretHash @11 :Text;
  ownConfig @12 :List(Pair);
  isWitness @13 :Bool;
}
struct Certificate {
  fingerprint @0 :Text;
  type @1 :Text;
  name @2 :Text;
  pem @3 :Text;
  description @4 :Text;
  restricted @5 :Bool;
  projects @6 :List(Text);
}
struct Token {
  kind @0 :UInt8;
  uuid @1 :Text;
  name @2 :Text;
  secretHash @3 :Text;
  sealedSecret @4 :Text;
  addresses @5 :List(Text);
  fingerprint @6 :Text;
  expiresMs @7 :UInt64;
  claimedBy @8 :Text;
  restricted @9 :Bool;
  projects @10 :List(Text);
  location @11 :Text;
  replaces @12 :UInt64;
}
struct Project { name @0 :Text; description @1 :Text; config @2 :List(Pair); deletedImages @3 :List(DeletedImage); }
struct DeletedImage { fingerprint @0 :Text; bytes @1 :UInt64; }
struct Profile { name @0 :Text; description @1 :Text; config @2 :List(Pair); devices @3 :List(Device); }
struct Part { member @0 :UInt64; config @1 :List(Pair); state @2 :UInt8; reason @3 :Text; version @4 :UInt64; }
struct Spread { isPending @0 :Bool; version @1 :UInt64; parts @2 :List(Part); }
struct StoragePool {
  name @0 :Text;
  driver @1 :Text;
  description @2 :Text;
  config @3 :List(Pair);
  across @4 :Spread;
  storesOwnInstances @5 :Bool;
}
struct Network {
  name @0 :Text;
  type @1 :Text;
  description @2 :Text;
  config @3 :List(Pair);
  across @4 :Spread;
  uplinkNumber @5 :UInt32;
  predatesIsolation @6 :Bool;
  gateway @7 :UInt64;
  gatewayTerm @8 :UInt64;
}
struct Image {
  fingerprint @0 :Text;
  filename @1 :Text;
  architecture @2 :Text;
  type @3 :Text;
  sizeBytes @4 :UInt64;
  isPublic @5 :Bool;
  autoUpdate @6 :Bool;
  cached @7 :Bool;
  properties @8 :List(Pair);
  profiles @9 :List(Text);
  madeMs @10 :UInt64;
  expiresMs @11 :UInt64;
  locations @12 :List(UInt64);
  rootAt @13 :UInt64;
  lastUsedMs @14 :UInt64;
  origin @15 :ImageOrigin;
  originIsTrusted @16 :Bool;
  unpackedBytes @17 :UInt64;
  followers @18 :List(ImageFollower);
  isDeleted @19 :Bool;
}
struct ImageFollower { origin @0 :ImageOrigin; originIsTrusted @1 :Bool; autoUpdate @2 :Bool; aliases @3 :List(UInt64); }
struct ImageOrigin { server @0 :Text; protocol @1 :Text; certificate @2 :Text; alias @3 :Text; }
struct ImageAlias { name @0 :Text; description @1 :Text; target @2 :UInt64; }
struct Instance {
  name @0 :Text;
  uuid @1 :Text;
  architecture @2 :Text;
  type @3 :Text;
  description @4 :Text;
  imageFingerprint @5 :Text;
  config @6 :List(Pair);
  devices @7 :List(Device);
  profiles @8 :List(Text);
  ephemeral @9 :Bool;
  stateful @10 :Bool;
  owner @11 :UInt64;
  generation @12 :UInt64;
  wanted @13 :UInt8;
  status @14 :UInt8;
  lastUsedMs @15 :UInt64;
  operation @16 :Text;
  tree @17 :Text;
  carried @18 :UInt64;
  holders @19 :List(UInt64);
  seeded @20 :List(UInt64);
  lost @21 :List(UInt64);
  resume @22 :UInt8;
  origin @23 :UInt64;
  claims @24 :List(Pair);
  newVolumes @25 :List(Text);
}
struct InstanceSnapshot {
  name @0 :Text;
  uuid @1 :Text;
  expiresMs @2 :UInt64;
  was @3 :Instance;
  home @4 :UInt64;
  expiresAs @5 :Text;
  volumes @6 :List(UInt64);
}
struct Backup { name @0 :Text; uuid @1 :Text; expiresMs @2 :UInt64; instanceOnly @3 :Bool; home @4 :UInt64; storedOn @5 :UInt64; }
struct Volume {
  name @0 :Text;
  uuid @1 :Text;
  pool @2 :UInt64;
  owner @3 :UInt64;
  description @4 :Text;
  config @5 :List(Pair);
  content @6 :Text;
  dependsOn @7 :UInt64;
}
struct VolumeReplica { keptMs @0 :UInt64; standsIn @1 :Bool; }
struct FilePosition {
  lineage @0 :Text;
  position @1 :UInt64;
  version @2 :UInt64;
  fault @3 :UInt8;
  newerReplicas @4 :List(UInt64);
  hasDiverged @5 :Bool;
}
struct PendingFailover { leaseMs @0 :UInt64; awaitsLeader @1 :Bool; }
struct VolumeSnapshot {
  name @0 :Text;
  uuid @1 :Text;
  expiresMs @2 :UInt64;
  description @3 :Text;
  config @4 :List(Pair);
  home @5 :UInt64;
  expiresAs @6 :Text;
}
struct AclRule {
  action @0 :Text;
  source @1 :Text;
  destination @2 :Text;
  protocol @3 :Text;
  sourcePort @4 :Text;
  destinationPort @5 :Text;
  icmpType @6 :Text;
  icmpCode @7 :Text;
  description @8 :Text;
  state @9 :Text;
}
struct NetworkAcl {
  name @0 :Text;
  description @1 :Text;
  config @2 :List(Pair);
  ingress @3 :List(AclRule);
  egress @4 :List(AclRule);
}
struct AddressSet { name @0 :Text; description @1 :Text; config @2 :List(Pair); addresses @3 :List(Text); }
struct NetworkLease { name @0 :Text; holder @1 :UInt64; device @2 :Text; }
struct ForwardPort {
  protocol @0 :Text;
  listenPort @1 :Text;
  targetAddress @2 :Text;
  targetPort @3 :Text;
  description @4 :Text;
  snat @5 :Bool;
}
struct NetworkForward {
  home @0 :UInt64;
  name @1 :Text;
  description @2 :Text;
  config @3 :List(Pair);
  ports @4 :List(ForwardPort);
  location @5 :UInt64;
  innerNumber @6 :UInt32;
}
struct BalancerBackend { name @0 :Text; description @1 :Text; targetAddress @2 :Text; targetPort @3 :Text; }
struct BalancerPort { description @0 :Text; protocol @1 :Text; listenPort @2 :Text; backends @3 :List(Text); }
struct LoadBalancer {
  home @0 :UInt64;
  name @1 :Text;
  description @2 :Text;
  config @3 :List(Pair);
  backends @4 :List(BalancerBackend);
  ports @5 :List(BalancerPort);
  innerNumber @6 :UInt32;
}
struct NetworkZone { name @0 :Text; description @1 :Text; config @2 :List(Pair); }
struct ZoneEntry { type @0 :Text; value @1 :Text; ttl @2 :UInt64; }
struct ZoneRecord {
  home @0 :UInt64;
  name @1 :Text;
  description @2 :Text;
  config @3 :List(Pair);
  entries @4 :List(ZoneEntry);
}
struct Proposer { current @0 :UInt64; low @1 :UInt64; high @2 :UInt64; }
struct Outcome { done @0 :Bool; code @1 :UInt8; text @2 :Text; id @3 :UInt64; detail @4 :Text; }
struct SeenRequest { result @0 :Outcome; sequence @1 :UInt64; }
struct Requestor {
  username @0 :Text;
  protocol @1 :Text;
  address @2 :Text;
  kind @3 :UInt8;
  certificateId @4 :UInt64;
  projects @5 :List(Text);
  grants @6 :List(UInt64);
  role @7 :UInt8;
  name @8 :Text;
}
struct Event {
  action @0 :Text;
  source @1 :Text;
  name @2 :Text;
  project @3 :Text;
  context @4 :List(Pair);
  who @5 :Requestor;
  by @6 :UInt64;
  number @7 :UInt64;
  behindBytes @8 :UInt64;
  share @9 :UInt64;
}
struct EvacuationStep {
  instance @0 :RowKey;
  target @1 :UInt64;
  force @2 :Bool;
  mustMove @3 :Bool;
  wasRunning @4 :Bool;
  reason @5 :Text;
}
struct EvacuationPlan { mode @0 :Text; isDecided @1 :Bool; steps @2 :List(EvacuationStep); }
struct ApplicationRevision {
  home @0 :UInt64;
  version @1 :Text;
  image @2 :Text;
  config @3 :List(Pair);
  devices @4 :List(Device);
  profileConfig @5 :List(Pair);
  profileDevices @6 :List(Device);
  hasServed @7 :Bool;
  failure @8 :Text;
  dataVolumes @9 :List(UInt64);
  dataMembers @10 :List(UInt64);
  dataOrigins @11 :List(Pair);
}
struct EventShare { bytes @0 :UInt64; reservedBytes @1 :UInt64; completeAfter @2 :UInt64; }
struct ClusterGroup { name @0 :Text; description @1 :Text; config @2 :List(Pair); }
struct RemovedMember {
  fingerprint @0 :Text;
  name @1 :Text;
  address @2 :Text;
  forced @3 :Bool;
  by @4 :Text;
}
struct MemberKey { table @0 :UInt8; name @1 :Text; key @2 :Text; value @3 :Text; }
struct RowKey { table @0 :UInt8; project @1 :UInt64; id @2 :UInt64; }
struct Warning {
  uuid @0 :Text;
  type @1 :Text;
  location @2 :UInt64;
  about @3 :RowKey;
  message @4 :Text;
  weight @5 :UInt8;
  status @6 :UInt8;
  count @7 :UInt64;
  lastSeenMs @8 :UInt64;
  needsOperator @9 :Bool;
  reopenedMs @10 :UInt64;
}
struct Leftover { of @0 :RowKey; ofName @1 :Text; on @2 :UInt64; reason @3 :Text; }

struct MemberStanding {
  isOffline @0 :Bool;
  silentSinceMs @1 :UInt64;
  role @2 :Text;
  roleReason @3 :Text;
  roleSinceMs @4 :UInt64;
  level @5 :UInt32;
  isLeftOut @6 :Bool;
  isDead @7 :Bool;
}

struct Vault { name @0 :Text; uuid @1 :Text; description @2 :Text; config @3 :List(Pair); secrets @4 :List(Pair); epoch @5 :UInt64; }
struct VaultNote {
  home @0 :UInt64;
  name @1 :Text;
  shown @2 :Text;
  owner @3 :Text;
  triedMs @4 :UInt64;
  savedMs @5 :UInt64;
  bytes @6 :UInt64;
  savedBy @7 :Text;
  error @8 :Text;
  checkedMs @9 :UInt64;
  restoredMs @10 :UInt64;
  checkError @11 :Text;
  flawed @12 :List(Text);
}

struct NetworkPeer {
  home @0 :UInt64;
  name @1 :Text;
  description @2 :Text;
  config @3 :List(Pair);
  targetProject @4 :Text;
  targetNetwork @5 :Text;
  target @6 :RowKey;
}
struct HostDevice {
  kind @0 :Text;
  address @1 :Text;
  vendorId @2 :Text;
  productId @3 :Text;
  serial @4 :Text;
  number @5 :Text;
  iommuGroup @6 :Text;
  hostUse @7 :Text;
}
struct HostCpu { vendor @0 :Text; flags @1 :List(Text); models @2 :List(Pair); }
struct DeviceReport { devices @0 :List(HostDevice); cpu @1 :HostCpu; }
struct HostReport {
  addresses @0 :List(Text);
  routes @1 :List(Text);
  gateways @2 :List(Text);
  listeners @3 :List(Text);
  sharedAddresses @4 :List(Text);
  tunnelAddress @5 :Text;
}

struct ScopedRole {
  scope @0 :UInt64;
  role @1 :UInt8;
}
struct AccessGrant {
  name @0 :Text;
  roles @1 :List(ScopedRole);
}
struct OidcProvider {
  issuer @0 :Text;
  authorizationEndpoint @1 :Text;
  tokenEndpoint @2 :Text;
  revocationEndpoint @3 :Text;
  keys @4 :List(Text);
}
struct AcmeState {
  certificate @0 :Text;
  key @1 :Text;
  issuedFor @2 :Text;
  account @3 :List(Pair);
  isOrdering @4 :Bool;
  challenges @5 :List(Pair);
  attemptedSettings @6 :Text;
  attemptedMs @7 :UInt64;
  failures @8 :UInt64;
}
struct OpenProblem {
  name @0 :Text;
  subject @1 :Text;
  lostMember @2 :UInt64;
  warnings @3 :List(UInt64);
  kind @4 :Text;
  isSilent @5 :Bool;
}
struct DrillResult {
  kind @0 :UInt8;
  outcome @1 :UInt8;
  on @2 :UInt64;
  reason @3 :Text;
  remarks @4 :List(Text);
  upMs @5 :UInt64;
  behindMs @6 :UInt64;
  passedMs @7 :UInt64;
  needsOperator @8 :Bool;
}
struct MaintenanceTurn {
  on @0 :UInt64;
  step @1 :UInt8;
  attempt @2 :UInt64;
  evacuates @3 :Bool;
  boot @4 :Text;
  replicated @5 :List(UInt64);
}
struct MaintenancePlan {
  uuid @0 :Text;
  command @1 :List(Text);
  rebootCommand @2 :List(Text);
  reboots @3 :Bool;
  timeoutS @4 :UInt64;
  state @5 :UInt8;
  pending @6 :List(UInt64);
  turn @7 :MaintenanceTurn;
  done @8 :List(UInt64);
  message @9 :Text;
  output @10 :Text;
}
struct DeliveryCursor {
  name @0 :Text;
  eventNumber @1 :UInt64;
  undelivered @2 :List(Pair);
  lastError @3 :Text;
}

struct Row {
  head @0 :Head;
  union {
    counters @1 :Counters;
    cluster @2 :Cluster;
    serverConfig @3 :ServerConfig;
    member @4 :Member;
    certificate @5 :Certificate;
    token @6 :Token;
    project @7 :Project;
    profile @8 :Profile;
    storagePool @9 :StoragePool;
    network @10 :Network;
    image @11 :Image;
    imageAlias @12 :ImageAlias;
    instance @13 :Instance;
    proposer @14 :Proposer;
    seenRequest @15 :SeenRequest;
    event @16 :Event;
    memberStanding @17 :MemberStanding;
    clusterGroup @18 :ClusterGroup;
    removedMember @19 :RemovedMember;
    warning @20 :Warning;
    leftover @21 :Leftover;
    instanceSnapshot @22 :InstanceSnapshot;
    backup @23 :Backup;
    volume @24 :Volume;
    volumeSnapshot @25 :VolumeSnapshot;
    networkAcl @26 :NetworkAcl;
    addressSet @27 :AddressSet;
    networkLease @28 :NetworkLease;
    networkForward @29 :NetworkForward;
    loadBalancer @30 :LoadBalancer;
    networkZone @31 :NetworkZone;
    zoneRecord @32 :ZoneRecord;
    vault @33 :Vault;
    vaultNote @34 :VaultNote;
    hostReport @35 :HostReport;
    eventShare @36 :EventShare;
    evacuationPlan @37 :EvacuationPlan;
    applicationRevision @38 :ApplicationRevision;
    networkPeer @39 :NetworkPeer;
    deviceReport @40 :DeviceReport;
    accessGrant @41 :AccessGrant;
    oidcProvider @42 :OidcProvider;
    acmeState @43 :AcmeState;
    openProblem @44 :OpenProblem;
    deliveryCursor @45 :DeliveryCursor;
    drillResult @46 :DrillResult;
    maintenancePlan @47 :MaintenancePlan;
    volumeReplica @48 :VolumeReplica;
    filePosition @49 :FilePosition;
    pendingFailover @50 :PendingFailover;
  }
}
