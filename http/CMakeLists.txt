muster_library(muster_http_server
  SOURCES message/message.cpp message/envelope.cpp message/filter.cpp message/head.cpp
          server/front.cpp server/front_loop.cpp server/front_worker.cpp server/listen.cpp server/compression.cpp server/proxy_header.cpp server/quick_request.cpp server/request_server.cpp server/worker_pool.cpp
          routing/router.cpp
  LINKS muster_json muster_websocket muster_tls muster_host re2 PkgConfig::SYSTEMD PkgConfig::HTTPLIB OpenSSL::Crypto z)

muster_library(muster_sql
  SOURCES resources/sql/sql_tables.cpp resources/sql/sql_query.cpp
  LINKS muster_http_server muster_state_core PkgConfig::SQLITE)

muster_core(muster_overview_core SOURCES resources/overview/verdict.cpp)

include(page/page.cmake)

muster_library(muster_http
  SOURCES routing/access.cpp routing/audited_actions.cpp routing/api.cpp routing/body_fields.cpp routing/endpoints.cpp routing/operation_waits.cpp
          config/device_keys.cpp config/instance_keys.cpp config/keys.cpp config/member_config.cpp config/member_keys.cpp config/project_keys.cpp config/server_keys.cpp config/spread_keys.cpp config/volume_keys.cpp
          resources/certificates/certificates.cpp
          resources/cluster/cluster.cpp resources/cluster/cluster_certificate.cpp resources/cluster/evacuation.cpp resources/cluster/groups.cpp resources/cluster/host_state.cpp resources/cluster/member_edit.cpp resources/cluster/member_status.cpp resources/cluster/members.cpp resources/cluster/raft_node.cpp resources/cluster/removal.cpp resources/cluster/what_if.cpp
          resources/exec/console.cpp resources/exec/exec.cpp resources/exec/exec_recorded.cpp resources/exec/exec_session.cpp
          resources/applications/application_json.cpp resources/applications/application_routes.cpp
          resources/files/file_sessions.cpp resources/files/file_streams.cpp resources/files/files.cpp resources/files/logs.cpp resources/files/metadata.cpp resources/files/sftp_client.cpp
          resources/failover/failover.cpp resources/failover/failover_json.cpp
          resources/guest/guest_api.cpp
          resources/images/image_aliases.cpp resources/images/image_copies.cpp resources/images/image_import.cpp resources/images/image_lookup.cpp resources/images/images.cpp resources/images/send_file.cpp
          resources/instances/backups.cpp resources/instances/copies.cpp resources/instances/imports.cpp resources/instances/instance_json.cpp resources/instances/instance_state.cpp resources/instances/instances.cpp resources/instances/moves.cpp resources/instances/targets.cpp resources/instances/rebuild.cpp resources/instances/requests.cpp resources/instances/snapshots.cpp resources/instances/snapshots_json.cpp resources/instances/sources.cpp
          resources/vms/vm_moves.cpp resources/vms/guest_state.cpp resources/vms/screens.cpp
          resources/internal/arrivals.cpp resources/internal/debug.cpp resources/internal/internal.cpp resources/internal/placement.cpp resources/internal/replicas.cpp
          resources/metrics/cluster_metrics.cpp resources/metrics/instance_metrics.cpp resources/metrics/metric_page.cpp resources/metrics/metrics.cpp
          resources/migration/migration.cpp
          resources/operations/remote_operations.cpp resources/operations/events.cpp resources/operations/operations.cpp resources/operations/render.cpp
          resources/overview/overview.cpp
          resources/page/page.cpp resources/projects/profiles.cpp resources/projects/projects.cpp
          resources/recovery/lost_and_found.cpp resources/recovery/undelete.cpp
          resources/resources.cpp
          resources/scriptlet/member_reports.cpp resources/scriptlet/placement_scripts.cpp resources/scriptlet/script_functions.cpp
          resources/server/addresses.cpp resources/server/host_resources.cpp resources/server/listeners.cpp resources/server/server.cpp resources/server/warnings.cpp
          resources/spreads/network_state.cpp resources/spreads/visible_networks.cpp resources/spreads/spread_json.cpp resources/spreads/spread_wishes.cpp resources/spreads/spreads.cpp
          resources/sql/sql.cpp
          resources/travel/incoming_parcels.cpp
          resources/volumes/buckets.cpp resources/volumes/root_disks.cpp resources/volumes/volume_arrivals.cpp resources/volumes/volume_backups.cpp resources/volumes/volume_copies.cpp resources/volumes/volume_json.cpp resources/volumes/volume_snapshots.cpp resources/volumes/volume_state.cpp resources/volumes/volumes.cpp
          resources/vaults/path_restore.cpp resources/vaults/tree_upload.cpp resources/vaults/vault_json.cpp resources/vaults/vaults.cpp resources/instances/applications.cpp
          resources/validation/instance_validation.cpp
          resources/networks/acls.cpp resources/networks/allocations.cpp resources/networks/forwards.cpp resources/networks/zones.cpp
  LINKS muster_http_server muster_page muster_overview_core muster_sql muster_scriptlet muster_events muster_workflows)
# Their local names clash with names in resources/.
set_source_files_properties(config/member_keys.cpp config/server_keys.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
