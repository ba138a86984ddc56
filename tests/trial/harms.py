"""The kinds of problems that each fault and each operation can cause. A message of any other kind fails the trial."""

# What follows from a member that is gone, slow or unable to write.
OUTAGE = {"member_down", "no_quorum", "voter_stalled", "failed_over", "failover_impossible", "replica_late", "instances_fenced",
          "start_failed", "application_degraded", "application_unhealthy", "backup_failed", "vault_unfinished", "failover_drill_failed",
          "restore_drill_failed", "bgp_session_down", "uplink_without_gateway", "evacuation_overruled"}
FULL_DISK = OUTAGE | {"disk_full", "pool_full", "kept_files_at_risk", "kept_files_deleted", "instance_crashed", "job_failing",
                      "network_unavailable", "pool_unavailable", "devices_not_applied", "snapshot_failed"}
ROLLBACK = {"files_set_back", "replica_is_newer", "rolled_back"}
REPLACEMENT = {"promotion_awaited", "volume_promotion_awaited", "instance_files_missing", "files_missing", "files_unlisted"}
FAULT_HARMS = {
    **dict.fromkeys(("power-cycle", "power-loss", "double-power-loss", "long-power-loss", "shutdown", "daemon-pause", "daemon-kill", "partition",
                     "slow-link", "upgrade"), OUTAGE),
    "full-disk": FULL_DISK, "long-full-disk": FULL_DISK,
    "firewall-flush": {"network_repaired"},
    "helper-kill": {"instance_crashed", "network_repaired", "application_exits", "application_degraded", "backup_failed", "vault_unfinished",
                    "failover_drill_failed", "restore_drill_failed"}}

EVACUATION = {"stopped_by_evacuation", "failover_impossible", "application_degraded", "vm_restarted_by_move"}
LOST_DISK = OUTAGE | {"pool_unavailable", "pool_read_only", "pool_degraded", "pool_hanging", "instance_files_missing", "instance_crashed"}
BROKEN_HOST = OUTAGE | {"host_defective", "job_failing", "network_unavailable", "pool_unavailable"}
INTERRUPTED_MAINTENANCE = OUTAGE | EVACUATION | {"maintenance_failed"}
# The effects of these operations stay until another operation undoes them.
OPERATION_HARMS = {
    **dict.fromkeys(("member-evacuate", "member-restore", "member-remove"), EVACUATION),
    "member-lose": EVACUATION | {"promotion_awaited", "volume_promotion_awaited"},
    "disaster-older-pools": ROLLBACK,
    **dict.fromkeys(("disaster-older-records", "disaster-older-server"), ROLLBACK | REPLACEMENT | {"disk_outdated"}),
    "disaster-damaged-log": {"raft_log_damaged"},
    "disaster-lost-quorum": REPLACEMENT | {"member_left_out", "vault_paused"},
    "member-set-watchdog": {"watchdog_unavailable"},
    "failover-suspend": {"failover_suspended"},
    "project-restrict-to-group": {"failover_impossible", "application_degraded"},
    "project-set-limit": {"application_degraded"},
    **dict.fromkeys(("alias-delete", "alias-rename", "image-delete"), {"application_degraded"}),  # the image may be an application's
    "application-publish": {"backend_without_application"},  # the application may be deleted before its load balancer
    "instance-proxy": {"failover_impossible", "start_failed"},
    **dict.fromkeys(("profile-assign", "instance-move-to-project"), {"protection_lost"}),
    "volume-resize": {"size_not_enforced"},
    "vault-cancel": {"backup_failed"},
    "server-speak-bgp": {"bgp_session_down", "bgp_not_applied"}}  # the only peer has no IPv6 address
FEATURE_HARMS = {
    "overcommit": {"size_not_enforced"},
    "vms": {"vms_emulated", "vm_copy_not_frozen", "vm_changes_not_applied", "vm_restarted_by_move", "size_not_enforced", "failover_impossible"},
    "proxies": {"devices_not_applied", "failover_impossible", "start_failed", "stopped_by_evacuation", "application_degraded"}}
CRASHING_APPLICATION = {"application_degraded", "application_exits", "application_unhealthy"}
