# Real processes on loopback or in network namespaces. Each file NAME_test.py is one test of ctest,
# in the cluster tier unless it is listed here.
muster_executable(muster-change-row SOURCES change_row.cpp LINKS muster_storage)
muster_test(data_workflows_test SOURCES data_workflows_test.cpp LINKS muster_vaults muster_map_view)
add_dependencies(data_workflows_test muster-box)
muster_test(dhcp_reservations_test SOURCES dhcp_reservations_test.cpp LINKS muster_host_instances)
muster_test(agent_command_test SOURCES agent_command_test.cpp ${CMAKE_SOURCE_DIR}/tools/agent/command.cpp LINKS muster_host_instances)

# Further tests of features that CI already covers.
set(extended acknowledged_changes cut_off_addresses durable_trash late_records lost_moves forgotten_replicas forgotten_volumes older_files older_voters recovered_copies forwarding identity addresses advisories advisories_images bounded changes restart_after_crash crowd data_dir disks disk_contents
  project_restrictions container_keys evacuated_joins evacuation_plans unset_keys fresh front full_root everyday_features host_safety ids image_files
  export_buffer join_values joins keep link_names lost_relay metacharacters directory_syncs nic_rules overlay_members data_safety pool_files power private probe_memory
  protection random_changes replay replicas_in_dir_pools btrfs_syncs server_networks spreads states stops syncs trimmed_images vanish failover_order
  extension_keys device_extensions server_extensions container_extensions instance_extensions network_extensions)

# Slow tests of which the cluster tier runs these cases only.
set(core_of_exec Exec.test_control_is_not_needed_and_the_order_is_free Exec.test_signals_go_to_the_command
  Exec.test_a_terminal_of_the_containers_own Exec.test_input_that_breaks_inside_a_message_kills_the_command)
set(core_of_event_hubs EventHubs.test_events_pass_through_hubs_and_arrive_once_when_the_hubs_are_lost
  EventHubs.test_log_lines_reach_the_listeners_on_all_members)
set(core_of_hanging_pool_outages Fencing)
set(core_of_evacuation Evacuation.test_containers_run_elsewhere_and_come_back)
set(core_of_healing Healing.test_the_leader_that_is_lost)
set(core_of_kept Kept.test_a_restore_brings_back_all_that_files_have Kept.test_a_backup_holds_the_instance_and_its_snapshots)
set(core_of_placement Reasons)
set(core_of_removal Removal.test_the_stock_client Removal.test_a_dead_member_needs_force_and_is_told_when_it_is_back)
set(core_of_replicas Replicas.test_a_server_failure_restarts_its_container_from_the_replica)
set(core_of_snapshot Snapshot.test_a_follower_catches_up_by_snapshot)
set(core_of_undelete Undelete.test_instances_and_volumes_are_undeleted_with_snapshots_and_backups)
set(core_of_volumes Volumes.test_copies_are_whole_wherever_they_go Volumes.test_a_backup_becomes_a_volume_again)

# Features that only CI covers, most of them with one case.
set(ci backup_transfers bgp certificate fencing history host_devices images large_cluster live_devices memory_pools overlay_network peering
  promotion remake split_images travel uplinks volume_replicas web_images rollbacks surviving_disks former_members procedures
  log_repair image_repair image_updates unpacked_images planned_stops stranded_instances maintenance_outages)
set(core_of_planned_stops Stops.test_instance_runs_without_its_daemon_until_the_grace_time_ends_although_the_guard_gets_sigterm)
set(core_of_stranded_instances FailedMembers.test_instances_of_a_lost_disk_fail_over_or_wait_as_their_settings_say)
set(core_of_maintenance_outages Evacuations.test_evacuated_member_is_the_target_of_last_resort)
set(core_of_log_repair Repair.test_voter_and_leader_repair_each_kind_of_damage_and_keep_their_instance
  Repair.test_voter_without_its_log_does_not_help_to_elect_a_leader_that_lacks_committed_writes)
set(core_of_image_repair ImageRepair.test_copy_and_refreshes_download_a_lost_file)
set(core_of_unpacked_images Tenants.test_image_counts_at_its_unpacked_size_until_its_last_instance_is_deleted)
set(core_of_bgp Bgp.test_bridge_is_announced_with_the_next_hop_of_each_member)
set(core_of_certificate Certificate.test_it_is_replaced_and_tokens_stay)
set(core_of_former_members FormerMembers.test_removed_server_stops_the_instance_that_was_promoted)
set(core_of_procedures Coverage)
set(core_of_rollbacks OlderPool.test_older_instance_and_volume_wait_for_an_operator OlderServer.test_protected_instance_continues_from_its_newer_replica)
set(core_of_surviving_disks Replicas.test_replica_survives_the_replacement_of_its_member)
set(core_of_fencing Fencing.test_a_fencing_that_happened_while_musterd_was_down_is_reported_after_its_restart)
set(core_of_host_devices HostDevices.test_file_that_two_devices_provide_stays_until_both_are_removed)
set(core_of_images Copies.test_wanted_counts)
set(core_of_large_cluster LargeCluster.test_spares_learn_from_the_leader_whether_other_spares_are_reachable)
set(core_of_live_devices LiveDevices.test_disks_come_and_go)
set(core_of_memory_pools MemoryPools.test_tmpfs_pool_is_resized_and_unmounted_on_deletion)
set(core_of_overlay_network Lan.test_all_instances_reach_each_other_by_dns_name)
set(core_of_peering Peering.test_tenants_reach_each_other_only_while_both_consent)
set(core_of_promotion HealOnRequest.test_manual_failover_moves_replicated_instances_and_names_those_without_a_replica)
set(core_of_remake Remake.test_it_goes_to_another_pool_and_back)
set(core_of_travel Travel.test_it_comes_whole_with_its_snapshots_and_back)
set(core_of_uplinks Traffic.test_networks_as_incus_deploy_defines_them_carry_traffic)
set(core_of_volume_replicas InDirPools.test_replicas_outlive_detaching_the_volume_and_deleting_its_instance)
set(core_of_web_images WebImages.test_by_name_and_by_fingerprint)

set(serial crowd failover replicas replicas_in_dir_pools snapshot)  # they measure time, or keep both cores busy
set(busy data_dir healing joins large_cluster power quorum roles scriptlets security stream_sweep upgrade uplinks)
set(longest planned_stops stranded_instances maintenance_outages advisories forgotten_replicas forgotten_volumes healing images keep kept lost_moves metacharacters older_files procedures promotion protection recovered_copies remake rollbacks snapshot surviving_disks unseen_failures volumes)  # they begin first
set(with_client forgotten_replicas forgotten_volumes older_files older_voters former_members lost_moves procedures recovered_copies rollbacks surviving_disks certificate network_extensions device_extensions server_extensions files join_values members removal sql stream_sweep uplinks)

file(GLOB tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.py)
list(TRANSFORM tests REPLACE "_test.py$" "")
foreach(name IN LISTS tests)
  set(tier cluster)
  set(properties)
  if(name IN_LIST extended)
    set(tier extended)
  elseif(name IN_LIST ci)
    set(tier ci)
  endif()
  if(name IN_LIST serial)
    list(APPEND properties RUN_SERIAL TRUE)
  endif()
  if(name IN_LIST busy)
    list(APPEND properties PROCESSORS 2)
  endif()
  if(name IN_LIST longest)
    list(APPEND properties COST 100)
  endif()
  if(name IN_LIST with_client)
    list(APPEND properties FIXTURES_REQUIRED incus_client)
  endif()
  muster_server_test(cluster_${name}_test ${name}_test TIER ${tier} CORE_CASES ${core_of_${name}} PROPERTIES ${properties})
endforeach()

muster_server_test(trial_crowd_latency crowd_latency TIER long PROPERTIES RUN_SERIAL TRUE)
muster_server_test(trial_uplink_timing uplink_timing TIER long PROPERTIES RUN_SERIAL TRUE)
muster_server_test(trial_network_details network_details_trial TIER long PROPERTIES FIXTURES_REQUIRED incus_client)
