muster_core(muster_renewal_core SOURCES applications/renewal_core.cpp)
muster_core(muster_failover_core SOURCES failover/start_obstacles.cpp failover/verdict.cpp LINKS muster_scheduler_core muster_fence_core muster_instances_core)

muster_library(muster_workflows
  SOURCES context.cpp
          peers/ask_member.cpp peers/ask_others.cpp peers/heard_while.cpp peers/parcel_post.cpp peers/transfers.cpp
          placement/placement.cpp placement/placement_messages.cpp placement/loads.cpp placement/older_loads.cpp
          instances/creation.cpp instances/copies.cpp instances/moves.cpp instances/remakes.cpp
          members/evacuation.cpp members/healing.cpp members/healer.cpp members/rebalancing.cpp
          members/evacuation_planner.cpp members/evacuation_run.cpp members/maintenance.cpp members/member_return.cpp members/restoration.cpp instances/stored_backups.cpp
          failover/assessment.cpp failover/gathering.cpp failover/host_checks.cpp failover/promotion.cpp failover/protection_monitor.cpp failover/replica_placement.cpp failover/start_planner.cpp
          images/multipart.cpp images/image_body.cpp images/image_adding.cpp images/image_copies.cpp images/image_pull.cpp images/image_updates.cpp images/image_refresher.cpp
          images/remote/web_proxy.cpp images/remote/web_server.cpp images/remote/remote_image.cpp images/remote/simplestreams.cpp
          volumes/backup_handover.cpp volumes/volume_work.cpp volumes/volume_moments.cpp volumes/volume_backups.cpp volumes/volume_arrivals.cpp volumes/volume_journeys.cpp
          migration/wire.cpp migration/carry.cpp migration/lines.cpp migration/talks.cpp migration/instances.cpp migration/volumes.cpp
          replicas/held_replicas.cpp replicas/own_replicas.cpp replicas/replica_keeper.cpp replicas/replica_report.cpp replicas/journeys.cpp
          replicas/confirmations.cpp replicas/kept_files.cpp replicas/sync_schedule.cpp replicas/sync_space.cpp replicas/round_ways.cpp replicas/subvolume_rounds.cpp replicas/mirror_rounds.cpp instances/refresh_changes.cpp
          machines/abilities.cpp machines/live_moves.cpp
          vaults/restic.cpp vaults/saved_record.cpp stage.cpp vaults/saving.cpp vaults/vault_runs.cpp vaults/restoring.cpp vaults/way_back.cpp
          vaults/backup_origins.cpp vaults/disaster_recovery.cpp vaults/restore_checks.cpp vaults/restore_plan.cpp vaults/restore_request.cpp
          vaults/vault_expiry.cpp vaults/vault_jobs.cpp vaults/vault_setup.cpp
          applications/application_keeper.cpp applications/data_placement.cpp applications/exclusive_resources.cpp applications/health_keeper.cpp applications/log_handover.cpp applications/readiness.cpp applications/replica_steps.cpp applications/revisions.cpp applications/rollout.cpp
          images/remote/registry.cpp images/remote/registry_logins.cpp images/remote/runtime_config.cpp periodic.cpp
          projects/emptying.cpp recovery/take_up.cpp networks/in_force.cpp
  LINKS muster_events_core muster_failover_core muster_renewal_core muster_json muster_websocket muster_codec muster_node muster_images muster_instances muster_volumes muster_keeper muster_networks muster_scheduler muster_fence muster_host)
