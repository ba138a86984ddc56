muster_core(muster_rollout_core SOURCES applications/rollout_core.cpp)
muster_core(muster_failover_core SOURCES failover/start_obstacles.cpp failover/verdict.cpp LINKS muster_scheduler_core muster_fence_core muster_instances_core)

muster_library(muster_workflows
  SOURCES context.cpp
          peers/ask_member.cpp peers/ask_others.cpp peers/liveness_watch.cpp peers/resumable_upload.cpp peers/transfers.cpp
          placement/placement.cpp placement/placement_messages.cpp placement/loads.cpp placement/legacy_loads.cpp
          instances/creation.cpp instances/copies.cpp instances/moves.cpp instances/remakes.cpp
          members/evacuation.cpp members/healing.cpp members/healer.cpp members/rebalancing.cpp
          members/evacuation_planner.cpp members/evacuation_run.cpp members/maintenance.cpp members/member_return.cpp members/restoration.cpp instances/stored_backups.cpp
          failover/assessment.cpp failover/gathering.cpp failover/host_checks.cpp failover/promotion.cpp failover/protection_monitor.cpp failover/replica_placement.cpp failover/start_planner.cpp
          images/multipart.cpp images/image_body.cpp images/image_adding.cpp images/image_copies.cpp images/image_pull.cpp images/image_updates.cpp images/image_refresher.cpp
          images/remote/web_proxy.cpp images/remote/web_server.cpp images/remote/remote_image.cpp images/remote/simplestreams.cpp
          volumes/backup_handover.cpp volumes/volume_work.cpp volumes/stable_copy.cpp volumes/volume_backups.cpp volumes/volume_arrivals.cpp volumes/volume_transfers.cpp
          migration/protocol.cpp migration/rsync_relay.cpp migration/connections.cpp migration/negotiation.cpp migration/instances.cpp migration/volumes.cpp
          replicas/stored_replicas.cpp replicas/outgoing_syncs.cpp replicas/replica_reconciler.cpp replicas/replica_report.cpp replicas/sync_moves.cpp
          replicas/confirmations.cpp replicas/kept_files.cpp replicas/sync_schedule.cpp replicas/sync_space.cpp replicas/sync_strategies.cpp replicas/subvolume_syncs.cpp replicas/mirror_syncs.cpp instances/refresh_changes.cpp
          vms/vm_support.cpp vms/live_moves.cpp
          vaults/restic.cpp vaults/saved_record.cpp staging_directory.cpp vaults/saving.cpp vaults/vault_runs.cpp vaults/restoring.cpp vaults/restore_steps.cpp
          vaults/backup_origins.cpp vaults/disaster_recovery.cpp vaults/restore_checks.cpp vaults/restore_plan.cpp vaults/restore_request.cpp
          vaults/vault_expiry.cpp vaults/vault_jobs.cpp vaults/vault_setup.cpp
          applications/application_reconciler.cpp applications/data_placement.cpp applications/exclusive_resources.cpp applications/health_checker.cpp applications/log_handover.cpp applications/readiness.cpp applications/replica_steps.cpp applications/revisions.cpp applications/rollout.cpp
          images/remote/registry.cpp images/remote/registry_logins.cpp images/remote/runtime_config.cpp periodic.cpp
          projects/emptying.cpp recovery/recover_files.cpp networks/applied_changes.cpp
  LINKS muster_events_core muster_failover_core muster_rollout_core muster_json muster_websocket muster_codec muster_node muster_images muster_instances muster_volumes muster_keeper muster_networks muster_scheduler muster_fence muster_host)
