#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Each gives the routes of its file to the router.
void add_server_routes(router& routes, api& a);
void add_metric_routes(router& routes, api& a);
void add_warning_routes(router& routes, api& a);
void add_host_resource_routes(router& routes, api& a);
void add_certificate_routes(router& routes, api& a);
void add_cluster_routes(router& routes, api& a);
void add_member_routes(router& routes, api& a);
void add_member_state_routes(router& routes, api& a);
void add_group_routes(router& routes, api& a);
void add_what_if_routes(router& routes, api& a);
void add_removal_routes(router& routes, api& a);
void add_raft_node_routes(router& routes, api& a);
void add_cluster_certificate_routes(router& routes, api& a);
void add_project_routes(router& routes, api& a);
void add_profile_routes(router& routes, api& a);
void add_image_routes(router& routes, api& a);
void add_image_alias_routes(router& routes, api& a);
void add_image_import_routes(router& routes, api& a);
void add_image_copy_routes(router& routes, api& a);
void add_instance_routes(router& routes, api& a);
void add_instance_creation_route(router& routes, api& a);
void add_call_routes(router& routes, api& a);
void add_placement_routes(router& routes, api& a);
void add_failover_routes(router& routes, api& a);
void add_drill_routes(router& routes, api& a);
void add_protection_routes(router& routes, api& a);
void add_maintenance_routes(router& routes, api& a);
void add_rebuild_routes(router& routes, api& a);
void add_recovery_routes(router& routes, api& a);
void add_accept_files_route(router& routes, api& a);
void add_undelete_routes(router& routes, api& a);
void add_evacuation_routes(router& routes, api& a);
void add_scriptlet_routes(router& routes, api& a);
void add_instance_state_routes(router& routes, api& a);
void add_snapshot_routes(router& routes, api& a);
void add_backup_routes(router& routes, api& a);
void add_volume_routes(router& routes, api& a);
void add_volume_snapshot_routes(router& routes, api& a);
void add_volume_state_routes(router& routes, api& a);
void add_bucket_routes(router& routes, api& a);
void add_usage_routes(router& routes, api& a);
void add_timeline_routes(router& routes, api& a);
void add_page_routes(router& routes, api& a);
void add_grant_routes(router& routes, api& a);
void add_login_routes(router& routes, api& a);
void add_acme_routes(router& routes, api& a);
void add_notification_routes(router& routes, api& a);
void add_volume_backup_routes(router& routes, api& a);
void add_exec_routes(router& routes, api& a);
void add_console_routes(router& routes, api& a);
void add_debug_memory_routes(router& routes, api& a);
void add_nvram_routes(router& routes, api& a);
void add_block_export_routes(router& routes, api& a);
void add_file_routes(router& routes, api& a);
void add_log_routes(router& routes, api& a);
void add_image_text_routes(router& routes, api& a);
void add_operation_routes(router& routes, api& a);
void add_spread_routes(router& routes, api& a);
void add_network_state_routes(router& routes, api& a);
void add_acl_routes(router& routes, api& a);
void add_forward_routes(router& routes, api& a);
void add_peer_routes(router& routes, api& a);
void add_bgp_routes(router& routes, api& a);
void add_zone_routes(router& routes, api& a);
void add_allocation_routes(router& routes, api& a);
void add_vault_routes(router& routes, api& a);
void add_application_routes(router& routes, api& a);
void add_sql_routes(router& routes, api& a);
void add_overview_routes(router& routes, api& a);
void add_internal_routes(router& routes, api& a);
void add_debug_routes(router& routes, api& a);

/// All of them. Ends the process if an endpoint of the table has no handler.
void add_resources(api& a);

}  // namespace muster::http
