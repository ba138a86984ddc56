# The stock incus client, fetched once into the build directory. Only 7.0 knows OCI registries.
muster_add_test(incus_client COMMAND ${CMAKE_SOURCE_DIR}/tools/get-incus-client ${CMAKE_SOURCE_DIR}/build/incus-client
  PROPERTIES FIXTURES_SETUP incus_client)
muster_add_test(incus_client_7 COMMAND ${CMAKE_SOURCE_DIR}/tools/get-incus-client ${CMAKE_SOURCE_DIR}/build/incus-client-7 trixie-backports
  PROPERTIES FIXTURES_SETUP incus_client)

set(extended adopt_profiles refresh rogue_registry tutorial placed_failovers delivered_copies)
set(ci abroad incusd placed_copies)
set(core_of_placed_copies Copies.test_scriptlet_places_and_refuses_copies NewInstances)
set(core_of_abroad Abroad.test_it_goes_there_and_back)
set(core_of_incusd AsIncusd.test_interactive_init_joins_with_member_specific_values_and_again_after_a_reset)
set(core_of_applications Applications.test_keys_of_the_instance_override_image_settings_and_survive_a_rebuild OnABridge)
set(core_of_vaults Vaults.test_an_instance_is_restored_with_its_files_and_metadata)
foreach(name abroad adopt_profiles applications command_line console delivered_copies incus incusd journeys placed_copies placed_failovers projects refresh rogue_registry tutorial vaults)
  set(tier cluster)
  set(client incus-client)
  set(properties)
  if(name IN_LIST extended)
    set(tier extended)
  elseif(name IN_LIST ci)
    set(tier ci)
  endif()
  if(name MATCHES "applications|registry")
    set(client incus-client-7)
  endif()
  if(name MATCHES "applications|vaults")
    set(properties COST 100)
  endif()
  muster_server_test(clients_${name}_test ${name}_test TIER ${tier} CORE_CASES ${core_of_${name}}
    PROPERTIES FIXTURES_REQUIRED incus_client ${properties}
    ENVIRONMENT_MODIFICATION MUSTER_INCUS=set:${CMAKE_SOURCE_DIR}/build/${client}/incus)
endforeach()

# Both clients at a pseudo-terminal.
muster_server_test(clients_dialogues_test dialogues_test TIER ci PROPERTIES FIXTURES_REQUIRED incus_client
  CORE_CASES Client7.test_questions_bootstrap_a_cluster_and_join_it_after_refused_attempts)

# Applications. The cases of the long tier wait for the offline threshold or for retries.
set(with_client_7 FIXTURES_REQUIRED incus_client ENVIRONMENT_MODIFICATION MUSTER_INCUS=set:${CMAKE_SOURCE_DIR}/build/incus-client-7/incus)
set(run_rollouts python3 -W ignore ${CMAKE_SOURCE_DIR}/tests/support/run_cases.py rollouts_test)
muster_server_test(clients_storage_extensions_test storage_extensions_test TIER ci PROPERTIES ${with_client_7}
  CORE_CASES StorageExtensions.test_released_volume_survives_a_snapshot_restore_and_the_deletion_of_its_instance
             StorageExtensions.test_block_volume_is_imported_from_both_layouts_and_exported_in_that_of_incus)
muster_server_test(clients_oci_images_test oci_images_test TIER extended PROPERTIES ${with_client_7})
set(core_of_rollouts Rollouts.test_restart_command_replaces_replicas_with_a_new_revision)
muster_add_test(clients_rollouts_test TIER ci NEEDS test_programs COMMAND ${run_rollouts} --only ${core_of_rollouts} PROPERTIES ${with_client_7})
muster_add_test(clients_rollouts_test_rest TIER extended NEEDS test_programs
  COMMAND ${run_rollouts} --except ${core_of_rollouts} LostMember RemovedMember Data
  PROPERTIES COST 100 ${with_client_7})
muster_add_test(clients_rollouts_lost_member_test TIER long NEEDS test_programs COMMAND ${run_rollouts} --only LostMember RemovedMember Data
  PROPERTIES ${with_client_7})
set(run_succession python3 -W ignore ${CMAKE_SOURCE_DIR}/tests/support/run_cases.py succession_test)
muster_add_test(clients_succession_test TIER extended NEEDS test_programs COMMAND ${run_succession} --only OnBtrfs PROPERTIES COST 100 ${with_client_7})
muster_add_test(clients_succession_in_dir_pools_test TIER long NEEDS test_programs COMMAND ${run_succession} --only OnDir PROPERTIES ${with_client_7})
muster_add_test(trial_database TIER long NEEDS test_programs COMMAND ../chaos/database PROPERTIES RUN_SERIAL TRUE ${with_client_7})

# Restores from vaults. Some cases are in the extended tier; the others take several minutes together.
set(with_client FIXTURES_REQUIRED incus_client ENVIRONMENT_MODIFICATION MUSTER_INCUS=set:${CMAKE_SOURCE_DIR}/build/incus-client/incus)
set(restores python3 -W ignore ${CMAKE_SOURCE_DIR}/tests/support/run_cases.py vault_restores_test)
muster_add_test(clients_vault_restores_test TIER extended NEEDS test_programs COMMAND ${restores} --only Essentials Copies PROPERTIES ${with_client})
muster_add_test(clients_vault_restores_test_rest TIER long NEEDS test_programs COMMAND ${restores} --except Essentials Copies
  PROPERTIES TIMEOUT 3600 ${with_client})

# Transfers to and from Debian's Incus daemon, which is fetched once into the build directory.
muster_add_test(incus_server TIER extended COMMAND python3 ${CMAKE_SOURCE_DIR}/tests/guest/incus_server.py ${CMAKE_SOURCE_DIR}/build/incus-server
  PROPERTIES FIXTURES_SETUP incus_server)
muster_server_test(clients_real_incus_test real_incus_test TIER extended PROPERTIES COST 100)
set_tests_properties(clients_real_incus_test PROPERTIES FIXTURES_REQUIRED "incus_client;incus_server")
