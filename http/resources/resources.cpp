#include "http/resources/resources.hpp"

#include "http/legacy/legacy_routes.hpp"

namespace muster::http {

constexpr void (*route_groups[])(router&, api&){
    add_server_routes,
    add_metric_routes,
    add_warning_routes,
    add_host_resource_routes,
    add_certificate_routes,
    add_cluster_routes,
    add_member_routes,
    add_member_state_routes,
    add_group_routes,
    add_what_if_routes,
    add_removal_routes,
    add_raft_node_routes,
    add_cluster_certificate_routes,
    add_project_routes,
    add_profile_routes,
    add_image_alias_routes,
    add_image_routes,
    add_image_import_routes,
    add_image_copy_routes,
    add_instance_routes,
    add_instance_creation_route,
    add_placement_routes,
    add_failover_routes,
    add_drill_routes,
    add_protection_routes,
    add_maintenance_routes,
    add_evacuation_routes,
    add_scriptlet_routes,
    add_instance_state_routes,
    add_exec_routes,
    add_console_routes,
    add_operation_routes,
    add_spread_routes,
    add_network_state_routes,
    add_acl_routes,
    add_forward_routes,
    add_peer_routes,
    add_bgp_routes,
    add_zone_routes,
    add_allocation_routes,
    add_vault_routes,
    add_application_routes,
    add_sql_routes,
    add_internal_routes,
    add_debug_routes,
    add_snapshot_routes,
    add_backup_routes,
    add_volume_routes,
    add_volume_snapshot_routes,
    add_volume_state_routes,
    add_bucket_routes,
    add_overview_routes,
    add_usage_routes,
    add_timeline_routes,
    add_page_routes,
    add_grant_routes,
    add_login_routes,
    add_acme_routes,
    add_notification_routes,
    add_file_routes,
    add_log_routes,
    add_image_text_routes,
    add_rebuild_routes,
    add_recovery_routes,
    add_undelete_routes,
    add_volume_backup_routes,
    add_call_routes,
    add_legacy_routes,
};

constexpr void (*vm_route_groups[])(router&, api&){add_debug_memory_routes, add_nvram_routes,
                                                   add_block_export_routes};

void add_resources(api& a) {
  for (const auto add : route_groups) add(a.routes(), a);
  for (const auto add : vm_route_groups) add(a.routes(), a);
  a.routes().check_whole();
}

}  // namespace muster::http
