#include "actors/workflows/calls.hpp"

#include "actors/replicas/description_fields.hpp"
#include "actors/rpc/message_codec.hpp"

#include <schemas/calls/workflows.capnp.h>

MUSTER_MESSAGE(workflows::calls::catch_up, CatchUp)
MUSTER_MESSAGE(workflows::calls::await_applied, AwaitApplied, (index, Index))
MUSTER_MESSAGE(workflows::calls::await_roles, AwaitRoles, (index, Index))
MUSTER_MESSAGE(workflows::calls::reconcile_networks, ReconcileNetworks, (project, Project),
               (with_zones, WithZones))
MUSTER_MESSAGE(workflows::calls::report_load, ReportLoad, (with_movable, WithMovable))
MUSTER_MESSAGE(workflows::calls::vm_support, VmSupport, (runs_vms, RunsVms), (has_kvm, HasKvm),
               (why, Why), (lacks_personalities, LacksPersonalities))
MUSTER_MESSAGE(workflows::calls::report_vm_support, ReportVmSupport)
MUSTER_PART(workflows::calls::replica_fact, (of, Of), (replica, Replica))
MUSTER_PART(workflows::calls::obstacle_fact, (of, Of), (why, Why))
MUSTER_PART(workflows::calls::memory_fact, (of, Of), (bytes, Bytes))
MUSTER_MESSAGE(workflows::calls::host_facts, HostFacts, (has_kvm, HasKvm),
               (memory_total, MemoryTotal), (memory_free, MemoryFree), (silent_ms, SilentMs),
               (replicas, Replicas), (obstacles, Obstacles), (caveats, Caveats),
               (memory_used, MemoryUsed), (since_previous_run_ms, SincePreviousRunMs))
MUSTER_MESSAGE(workflows::calls::report_facts, ReportFacts, (replicas, Replicas), (starts, Starts),
               (about_vms, AboutVms), (about_member, AboutMember), (running, Running))
MUSTER_PART(workflows::calls::image_transfer, (fingerprint, Fingerprint), (bytes_here, BytesHere),
            (bytes, Bytes))
MUSTER_MESSAGE(workflows::calls::image_transfers, ImageTransfers, (member, Member), (all, All))
MUSTER_MESSAGE(workflows::calls::list_image_transfers, ListImageTransfers)
MUSTER_MESSAGE(workflows::calls::await_image_deletions, AwaitImageDeletions)
MUSTER_MESSAGE(workflows::calls::relocate, Relocate, (of, Of), (to, To),
               (starts_later, StartsLater))
MUSTER_MESSAGE(workflows::calls::receive_instance, ReceiveInstance, (of, Of),
               (fingerprint, Fingerprint), (how, How))
MUSTER_MESSAGE(workflows::calls::check_arrival, CheckArrival, (of, Of))
MUSTER_MESSAGE(workflows::calls::complete_arrival, CompleteArrival, (of, Of), (start, Start),
               (is_resumption, IsResumption))
MUSTER_MESSAGE(workflows::calls::export_log, ExportLog, (of, Of))
MUSTER_MESSAGE(workflows::calls::fetch_log, FetchLog, (of, Of))
MUSTER_MESSAGE(workflows::calls::advance_live_move, AdvanceLiveMove, (of, Of), (step, Step),
               (expected, Expected))
MUSTER_MESSAGE(workflows::calls::connect_to_vm, ConnectToVm, (of, Of), (for_memory, ForMemory))
MUSTER_PART(workflows::calls::refresh, (of, Of), (source, Source), (image, Image), (tree, Tree),
            (with_snapshots, WithSnapshots))
MUSTER_MESSAGE(workflows::calls::begin_refresh, BeginRefresh, (what, What))
MUSTER_MESSAGE(workflows::calls::receive_refresh, ReceiveRefresh, (what, What), (how, How),
               (is_difference, IsDifference))
MUSTER_MESSAGE(workflows::calls::end_refresh, EndRefresh, (what, What),
               (excludes_older, ExcludesOlder))
MUSTER_PART(workflows::calls::volume_directories, (pool, Pool), (uuids, Uuids))
MUSTER_MESSAGE(workflows::calls::receive_volumes, ReceiveVolumes, (what, What),
               (driver_keys, DriverKeys))
MUSTER_MESSAGE(workflows::calls::check_volumes, CheckVolumes, (what, What))
MUSTER_MESSAGE(workflows::calls::keep_volumes, KeepVolumes, (what, What))
MUSTER_MESSAGE(workflows::calls::drop_volumes, DropVolumes, (what, What),
               (is_unrecorded, IsUnrecorded))
MUSTER_MESSAGE(workflows::calls::receive_volume_backup, ReceiveVolumeBackup, (of, Of), (name, Name),
               (expires_ms, ExpiresMs), (volume_only, VolumeOnly))
MUSTER_MESSAGE(workflows::calls::force_delete_instance, ForceDeleteInstance, (of, Of))
MUSTER_MESSAGE(workflows::calls::force_delete_volume, ForceDeleteVolume, (of, Of))
MUSTER_MESSAGE(workflows::calls::hand_over_volume, HandOverVolume, (of, Of), (to, To))
MUSTER_MESSAGE(workflows::calls::reconcile_application, ReconcileApplication, (replica, Replica))
