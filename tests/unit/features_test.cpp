#include "schemas/features.hpp"

#include <boost/test/unit_test.hpp>

#include <map>
#include <set>

using namespace muster;

BOOST_AUTO_TEST_SUITE(format_features)

/// Members of different releases would disagree on a feature whose level has changed.
BOOST_AUTO_TEST_CASE(each_feature_keeps_its_level) {
  // clang-format off
  std::map<std::uint32_t, std::set<std::string_view>> pinned{
      {6,
       {"validated_records", "due_templates", "image_origins"}},
      {8,
       {"trusted_image_origins", "restricted_host_access", "tmpfs_pools", "healing_sets_status",
        "forced_project_deletion"}},
      {9,
       {"replicas", "overlay_networks", "nic_options", "restricted_low_level_keys",
        "volume_subpaths", "volumes_move_with_instance", "verbatim_expiry"}},
      {10,
       {"virtual_machines", "application_containers", "tenant_vm_and_oci_keys", "vaults",
        "large_clusters"}},
      {11,
       {"typed_calls", "host_reports", "server_warnings", "host_devices",
        "extended_instance_keys", "extended_devices", "extended_vm_devices", "volume_pools",
        "frozen_snapshots", "first_use", "movable_backups", "power_intent", "inherited_fencing",
        "idle_replicas", "requested_promotions", "prepared_failover", "member_return",
        "keep_replicated_instances", "member_replacement", "maintenance_plans",
        "declared_references", "network_numbers", "network_isolation", "nic_acls",
        "stable_leases", "exclusive_listen_addresses", "tenant_networking", "network_peers",
        "expanded_zone_checks", "application_revisions", "movable_applications",
        "application_renames", "extended_vaults", "service_keys", "audit_events"}},
      {12,
       {"volume_owners", "packed_disk_volumes", "copy_destinations", "full_root_copies",
        "peer_address_checks", "problem_records", "volume_replicas", "volume_identities",
        "lasting_replicas", "vault_selections", "confirmed_backups", "default_pool_storage",
        "atomic_stateful_stops", "event_hubs", "unpacked_images",
        "intact_image_copies", "surviving_disks", "planned_stops", "surrendered_instances",
        "recreation_with_snapshots"}},
  };
  // clang-format on
  for (const auto& row : feature_table)
    BOOST_TEST(pinned[row.level].erase(row.name) == 1U, row.name << " is not pinned to its level");
  for (const auto& [level, names] : pinned)
    BOOST_TEST(names.empty(), "level " << level << " has lost a feature");
}

BOOST_AUTO_TEST_CASE(a_feature_is_supported_from_its_level_on) {
  for (std::size_t i = 0; i < feature_table.size(); ++i) {
    const auto one = static_cast<feature>(i);
    BOOST_TEST(!supports(cluster{}.level, one));
    BOOST_TEST(!supports(feature_table[i].level - 1, one));
    BOOST_TEST(supports(feature_table[i].level, one));
    BOOST_TEST(supports(levels::of_this_build, one));
  }
}

BOOST_AUTO_TEST_SUITE_END()
