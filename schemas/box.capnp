@0xc1b7e6a2d94f3a15;
# The requests that musterd sends to muster-box; schemas/box/requests.hpp describes them. Both programs are of the same build, so this
# schema may change freely.
using Cxx = import "/capnp/c++.capnp";
using Records = import "records.capnp";
$Cxx.namespace("muster::wire::box");

struct Address { family @0 :UInt8; bytes @1 :Data; }
struct Prefix { host @0 :Address; length @1 :UInt32; }
struct MacAddress { bytes @0 :Data; }
struct NumberRange { first @0 :UInt32; last @1 :UInt32; }
struct FamilySet { hasV4 @0 :Bool; hasV6 @1 :Bool; }
struct NicRate { rate @0 :UInt64; bucket @1 :UInt64; burst @2 :UInt64; }
struct NicVlan { parent @0 :Text; id @1 :OptionalNumber; }
struct HostTables { ids @0 :List(UInt32); vrf @1 :Text; }
struct OptionalNumber { isSet @0 :Bool; value @1 :UInt32; }
struct Optional(Value) { isSet @0 :Bool; value @1 :Value; }
struct AutomaticOr(Value) { isAutomatic @0 :Bool; value @1 :Optional(Value); }

struct Nic { device @0 :Text; name @1 :Text; type @2 :UInt8; link @3 :Text; hwaddr @4 :Text; hostName @5 :Text; mtu @6 :OptionalNumber;
  queue @7 :OptionalNumber; ingress @8 :NicRate; egress @9 :NicRate; filter @10 :Text; filterLabel @11 :Text; ipv4 @12 :List(Address);
  ipv6 @13 :List(Address); gate @14 :Optional(MacAddress); routes @15 :List(Prefix); vlan @16 :Optional(NicVlan);
  own @17 :Optional(Prefix); gateway @18 :Optional(Address); bridgeMtu @19 :OptionalNumber; mode @20 :UInt8;
  hostAddresses @21 :List(Address); withoutGateway @22 :FamilySet; ipv4Tables @23 :HostTables; ipv6Tables @24 :HostTables;
  unprobed @25 :FamilySet; taggedVlans @26 :List(NumberRange); priority @27 :OptionalNumber; qdisc @28 :Text; qdiscAttachment @29 :Text;
  own6 @30 :AutomaticOr(Prefix); gateway6 @31 :AutomaticOr(Address); ipvlanAddresses @32 :List(Prefix); hasGvrp @33 :Bool;
  isConnected @34 :Bool; invalidValue @35 :Text; }
struct DeviceNode { isBlock @0 :Bool; majorNumber @1 :OptionalNumber; minorNumber @2 :OptionalNumber; mode @3 :UInt32; uid @4 :UInt32;
  gid @5 :UInt32; }
struct MountPropagation { kind @0 :UInt8; isRecursive @1 :Bool; }
struct Disk { device @0 :Text; directory @1 :Text; path @2 :Text; hostPath @3 :Text; below @4 :Text; isReadOnly @5 :Bool;
  isRecursive @6 :Bool; isShifted @7 :Bool; isRequired @8 :Bool; node @9 :Optional(DeviceNode); owners @10 :Text;
  propagation @11 :MountPropagation; options @12 :Text; }
struct Proxy { device @0 :Text; listen @1 :Text; connect @2 :Text; listensInside @3 :Bool; uid @4 :OptionalNumber; gid @5 :OptionalNumber;
  mode @6 :OptionalNumber; asUid @7 :OptionalNumber; asGid @8 :OptionalNumber; sendsProxyHeader @9 :Bool; isNat @10 :Bool; }
struct Reservation { network @0 :Text; device @1 :Text; hwaddr @2 :Text; address @3 :Text; name @4 :Text; address6 @5 :Text;
  domain @6 :Text; }
struct DiskRate { bytes @0 :UInt64; operations @1 :UInt64; }
struct DiskBound { path @0 :Text; read @1 :DiskRate; write @2 :DiskRate; }
struct OptionalSize { isSet @0 :Bool; value @1 :UInt64; }
struct OptionalInteger { isSet @0 :Bool; value @1 :Int64; }
# The defaults let a request without limits, such as one that a test writes, leave the processes unlimited.
struct CpuAllowance { percent @0 :UInt64 = 100; quotaUs @1 :UInt64; periodUs @2 :UInt64 = 100000; }
struct CpuLimits { count @0 :OptionalSize; pinned @1 :List(UInt64); nodes @2 :List(UInt64); isNodeBalanced @3 :Bool;
  allowance @4 :CpuAllowance; priority @5 :UInt64 = 10; }
struct ProcessLimits { cpu @0 :CpuLimits; diskPriority @1 :UInt64 = 5; oomPriority @2 :OptionalInteger; }
struct MemorySize { amount @0 :UInt64; isPercentage @1 :Bool; }
struct HugePageLimit { pageSize @0 :Text; bytes @1 :UInt64; }
struct ContainerLimits { memory @0 :MemorySize; isMemorySoft @1 :Bool; maySwap @2 :Bool = true; swapBytes @3 :OptionalSize;
  swapPriority @4 :OptionalSize; processes @5 :OptionalSize; hugePages @6 :List(HugePageLimit); hasCpuTopology @7 :Bool; }
struct VmLimits { cpus @0 :UInt64; topology @1 :Text; memory @2 :MemorySize; allowsMemoryHotplug @3 :Bool;
  memoryHotplugBytes @4 :OptionalSize; hasHugePages @5 :Bool; }
struct DriveThrottle { rate @0 :DiskRate; burst @1 :DiskRate; burstSeconds @2 :UInt64; }
struct Drive { device @0 :Text; kind @1 :UInt8; pool @2 :Text; source @3 :Text; bus @4 :Text; cache @5 :Text; wwn @6 :Text;
  isReadOnly @7 :Bool; isShared @8 :Bool; sizeBytes @9 :OptionalSize; stateBytesMax @10 :UInt64; read @11 :DriveThrottle;
  write @12 :DriveThrottle; storedLimits @13 :List(Records.Pair); }
struct ContainerPart { limits @0 :ContainerLimits; bounds @1 :List(DiskBound); diskSize @2 :UInt64; }
struct VmPart { limits @0 :VmLimits; drives @1 :List(Drive); bootPriorities @2 :List(Records.Pair);
  hostDevices @3 :List(Records.Device); nicModels @4 :List(Records.Pair); tpm @5 :Text; generationId @6 :Text; cpuModel @7 :Text;
  isCpuModelConfigured @8 :Bool; hasOldMembers @9 :Bool; }
struct InstancePart { union { container @0 :ContainerPart; vm @1 :VmPart; } }
struct Instance { dataDir @0 :Text; id @1 :UInt64; cluster @2 :Text; uuid @3 :Text; generation @4 :UInt64; hostName @5 :Text;
  shownName @6 :Text; image @7 :Text; tree @8 :Text; config @9 :List(Records.Pair); pool @10 :Text; nics @11 :List(Nic);
  disks @12 :List(Disk); proxies @13 :List(Proxy); reservations @14 :List(Reservation); limits @15 :ProcessLimits;
  imageRootAt @16 :UInt64; relatedImages @17 :List(Text); architecture @18 :Text; isEphemeral @19 :Bool; part @20 :InstancePart; }
struct RsyncOptions { firstId @0 :UInt32; withAttributes @1 :Bool; withDeletions @2 :Bool; isCompressed @3 :Bool; isSeeded @4 :Bool;
  withHardLinks @5 :Bool; }

struct OnInstance { target @0 :Instance; }
struct Stop { target @0 :Instance; force @1 :Bool; timeoutS @2 :UInt32; }
struct Exec { target @0 :Instance; command @1 :List(Text); environment @2 :List(Records.Pair); cwd @3 :Text; uid @4 :UInt32;
  gid @5 :UInt32; withTerminal @6 :Bool; isProbe @7 :Bool; }
struct RenewRoot { target @0 :Instance; oldImage @1 :Text; oldTree @2 :Text; imageVolumes @3 :List(Text); }
struct CopyRoot { target @0 :Instance; from @1 :Text; to @2 :Text; into @3 :Text; volumes @4 :List(Records.Pair); withMemory @5 :Bool;
  isTemporary @6 :Bool; }
struct StageDiskParts { target @0 :Instance; reader @1 :Text; to @2 :Text; volumes @3 :List(Records.Pair); }
struct ProbeCpu { accelerator @0 :Text; }
struct DropTrees { target @0 :Instance; trees @1 :List(Text); isTemporary @2 :Bool; }
struct Publish { target @0 :Instance; compression @1 :Text; metadata @2 :Text; isSnapshot @3 :Bool; omitsRoot @4 :Bool; omitsMetadata @5 :Bool; }
struct Backup { target @0 :Instance; tree @1 :Text; index @2 :Text; config @3 :Text; metadata @4 :Text; compression @5 :Text;
  snapshots @6 :List(Records.Pair); directories @7 :List(Records.Pair); }
struct UnpackBackup { target @0 :Instance; file @1 :Text; trees @2 :List(Records.Pair); }
struct SendTrees { target @0 :Instance; trees @1 :List(Records.Pair); }
struct ReceiveTrees { target @0 :Instance; how @1 :UInt8; }
struct RsyncSend { target @0 :Instance; options @1 :RsyncOptions; }
struct RsyncSeed { target @0 :Instance; like @1 :Text; }
struct RsyncReceive { target @0 :Instance; options @1 :RsyncOptions; }
struct RsyncKeep { target @0 :Instance; to @1 :Text; isLast @2 :Bool; }
struct PrepareLiveMove { target @0 :Instance; to @1 :Text; volumes @2 :Text; }
struct ContainerGuard { dataDir @0 :Text; }
struct ProbeKvm { dataDir @0 :Text; }
struct SweepTrash { dataDir @0 :Text; pool @1 :Text; }
struct ReclaimTrash { dataDir @0 :Text; path @1 :Text; bytes @2 :UInt64; }
struct ProbeOverlay { directory @0 :Text; }
struct CheckLxcConfig { lines @0 :List(Records.Pair); }
struct UnpackImage { file @0 :Text; directory @1 :Text; fingerprint @2 :Text; rootAt @3 :UInt64; related @4 :List(Text); }
struct Skopeo { arguments @0 :List(Text); environment @1 :List(Records.Pair); written @2 :Text; bytesMax @3 :UInt64; }
struct Umoci { arguments @0 :List(Text); directory @1 :Text; blobs @2 :Text; bytesMax @3 :UInt64; }
struct PackBundle { root @0 :Text; metadata @1 :Text; config @2 :Text; directories @3 :List(Text); }
struct Restic { target @0 :Instance; arguments @1 :List(Text); environment @2 :List(Records.Pair); texts @3 :List(Records.Pair);
  secrets @4 :List(Records.Pair); sources @5 :List(Records.Pair); destinations @6 :List(Records.Pair); lower @7 :Text; newRoot @8 :Text;
  written @9 :Text; isSparse @10 :Bool; discardsOutput @11 :Bool; disks @12 :List(Text); }
struct CopyDirectory { from @0 :Text; to @1 :Text; }
struct ServeDirectory { directory @0 :Text; }
struct Measure { directories @0 :List(Text); }
struct SendDirectory { directory @0 :Text; }
struct SendDirectories { above @0 :Text; names @1 :List(Text); }
struct ReceiveDirectory { directory @0 :Text; names @1 :List(Text); }
struct PackDirectories { compression @0 :Text; index @1 :Text; directories @2 :List(Records.Pair); }
struct UnpackDirectory { file @0 :Text; name @1 :Text; to @2 :Text; }
struct RsyncSendDirectory { directory @0 :Text; options @1 :RsyncOptions; }
struct RsyncReceiveDirectory { directory @0 :Text; options @1 :RsyncOptions; }
struct BeginSync { store @0 :Text; directory @1 :Text; isRunning @2 :Bool; manifest @3 :Text; }
struct SendSync { store @0 :Text; directory @1 :Text; manifest @2 :Text; remoteParts @3 :List(Records.Pair); isFull @4 :Bool; }
struct ReceiveSync { store @0 :Text; receivedMs @1 :UInt64; }
struct OpenSync { store @0 :Text; directory @1 :Text; number @2 :UInt64; }
struct DropParts { store @0 :Text; names @1 :List(Text); dropsUnfinished @2 :Bool; }
struct CopyReplica { store @0 :Text; to @1 :Text; }
struct EndFileSessions { directory @0 :Text; }
struct SendChanges { store @0 :Text; directory @1 :Text; list @2 :Text; manifest @3 :Text; isAtRest @4 :Bool; }
struct ReceiveChanges { store @0 :Text; receivedMs @1 :UInt64; }
struct ListMirror { store @0 :Text; directory @1 :Text; }
struct SeedSnapshots { store @0 :Text; seeds @1 :Text; }
struct PrintUnlisted { list @0 :Text; parts @1 :List(Text); }
struct ExtendList { list @0 :Text; answer @1 :Text; }
struct OpenMirror { store @0 :Text; directory @1 :Text; number @2 :UInt64; }
struct PromoteMirror { directory @0 :Text; }
struct PromoteVolumes { store @0 :Text; directory @1 :Text; }
struct DetachVolumes { store @0 :Text; ids @1 :List(Text); }
struct PromoteKeptVolume { store @0 :Text; dataDir @1 :Text; }
struct OfferTrees { directory @0 :Text; trees @1 :List(Records.Pair); }
struct SendTreeChanges { directory @0 :Text; list @1 :Text; trees @2 :List(Records.Pair); }
struct ReceiveTreeChanges { directory @0 :Text; }

struct Request {
  union {
    start @0 :OnInstance; stop @1 :Stop; freeze @2 :OnInstance; unfreeze @3 :OnInstance; applyDevices @4 :OnInstance;
    cleanUp @5 :OnInstance; exec @6 :Exec; console @7 :OnInstance; serveFiles @8 :OnInstance; remove @9 :OnInstance;
    discardOutdated @10 :OnInstance; createRoot @11 :OnInstance; renewRoot @12 :RenewRoot; copyRoot @13 :CopyRoot;
    dropTrees @14 :DropTrees; publish @15 :Publish; backup @16 :Backup; unpackBackup @17 :UnpackBackup; sendTrees @18 :SendTrees;
    receiveTrees @19 :ReceiveTrees; rsyncSend @20 :RsyncSend; rsyncSeed @21 :RsyncSeed; rsyncReceive @22 :RsyncReceive;
    rsyncKeep @23 :RsyncKeep; prepareLiveMove @24 :PrepareLiveMove; beginIncoming @25 :OnInstance;
    containerGuard @26 :ContainerGuard; probeKvm @27 :ProbeKvm; sweepTrash @28 :SweepTrash; reclaimTrash @29 :ReclaimTrash;
    probeOverlay @30 :ProbeOverlay; checkLxcConfig @31 :CheckLxcConfig;
    unpackImage @32 :UnpackImage; skopeo @33 :Skopeo; umoci @34 :Umoci; packBundle @35 :PackBundle; restic @36 :Restic;
    copyDirectory @37 :CopyDirectory; serveDirectory @38 :ServeDirectory; measure @39 :Measure; sendDirectory @40 :SendDirectory;
    sendDirectories @41 :SendDirectories; receiveDirectory @42 :ReceiveDirectory; packDirectories @43 :PackDirectories;
    unpackDirectory @44 :UnpackDirectory; rsyncSendDirectory @45 :RsyncSendDirectory; rsyncReceiveDirectory @46 :RsyncReceiveDirectory;
    beginSync @47 :BeginSync; sendSync @48 :SendSync; receiveSync @49 :ReceiveSync; openSync @50 :OpenSync; dropParts @51 :DropParts;
    copyReplica @52 :CopyReplica; endFileSessions @53 :EndFileSessions; sendChanges @54 :SendChanges; receiveChanges @55 :ReceiveChanges;
    listMirror @56 :ListMirror; seedSnapshots @57 :SeedSnapshots; printUnlisted @58 :PrintUnlisted; extendList @59 :ExtendList;
    openMirror @60 :OpenMirror; promoteMirror @61 :PromoteMirror; promoteVolumes @62 :PromoteVolumes; offerTrees @63 :OfferTrees;
    sendTreeChanges @64 :SendTreeChanges; receiveTreeChanges @65 :ReceiveTreeChanges; stopStateful @66 :OnInstance;
    startStateful @67 :OnInstance; stageDiskParts @68 :StageDiskParts; probeCpu @69 :ProbeCpu;
    checkSavedState @70 :OnInstance; detachVolumes @71 :DetachVolumes; promoteKeptVolume @72 :PromoteKeptVolume;
  }
}
