# Emulated virtual machines, with the stock client. Their image is made once, in the build directory.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  return()  # muster runs virtual machines on x86_64 only
endif()
muster_add_test(machine_guest COMMAND ./guest.py ${CMAKE_SOURCE_DIR}/build/guest PROPERTIES FIXTURES_SETUP machine_guest)
muster_server_test(vms_test vms_test)
muster_server_test(vm_crashes_test vm_crashes_test TIER extended)
muster_server_test(vm_faults_test vm_faults_test TIER extended)
muster_server_test(adopt_test adopt_test CORE_CASES Adopt.test_a_disk_of_each_format_is_imported Adopt.test_a_container_backup_from_proxmox_is_imported)
muster_server_test(moves_test moves_test TIER extended PROPERTIES RUN_SERIAL TRUE)  # its lease is short
# The steps of moves_test build on each other, so that test repeats this case.
muster_add_test(vm_live_move_test TIER ci NEEDS test_programs PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest"
  COMMAND python3 -W ignore ../support/run_cases.py moves_test --only Moves.test_step_1_live_move_keeps_snapshots_hardware_and_address)
muster_server_test(adopt_inputs_test adopt_inputs_test TIER extended)
muster_server_test(kvm_probe_test kvm_probe_test TIER extended PROPERTIES RUN_SERIAL TRUE)  # the KVM probe has a timeout

# The extended tier runs one case of each of these modules. The long tier runs them whole, as their cases build on each other.
set(run_cases python3 -W ignore ${CMAKE_SOURCE_DIR}/tests/support/run_cases.py)
muster_add_test(vm_devices_test TIER extended NEEDS test_programs
  COMMAND ${run_cases} vm_devices_test --only Devices.test_step_4_snapshot_of_a_running_vm_includes_unflushed_writes_on_all_disks)
muster_add_test(live_moves_test TIER extended NEEDS test_programs
  COMMAND ${run_cases} live_moves_test --only LiveMoves.test_step_1_move_to_a_member_without_the_bridge_is_refused_and_the_vm_keeps_running)
muster_server_test(vm_devices_test_all vm_devices_test TIER long)
muster_server_test(live_moves_test_all live_moves_test TIER long PROPERTIES RUN_SERIAL TRUE)
set_tests_properties(vm_devices_test live_moves_test vm_devices_test_all live_moves_test_all
  PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest" TIMEOUT 1800)
set_tests_properties(vms_test adopt_inputs_test adopt_test adopt_test_rest moves_test PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest" COST 100)

muster_server_test(vm_recovery_test vm_recovery_test TIER extended PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest")

muster_server_test(vm_features_test vm_features_test TIER extended PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest")

muster_server_test(vm_extensions_test vm_extensions_test TIER extended PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest")

muster_server_test(vm_storage_test vm_storage_test TIER extended PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest"
  ENVIRONMENT_MODIFICATION MUSTER_INCUS=set:${CMAKE_SOURCE_DIR}/build/incus-client-7/incus)

# The trials with stock guests run with the installed QEMU, and with the newest QEMU of the host's release.
set(newest_qemu ${CMAKE_SOURCE_DIR}/build/guest/qemu)
set(with_guests ${CMAKE_COMMAND} -E env --modify PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests/guest)
muster_add_test(newest_qemu TIER long COMMAND ${with_guests} ./stock_guests.py qemu ${newest_qemu} PROPERTIES FIXTURES_SETUP newest_qemu TIMEOUT 900)
foreach(trial stock_guests_trial bitmaps_trial)
  muster_add_test(vm_${trial} TIER long NEEDS test_programs COMMAND ${with_guests} python3 -m unittest -v ${trial})
  muster_add_test(vm_${trial}_newest TIER long NEEDS test_programs
    COMMAND ${with_guests} MUSTER_TEST_QEMU=${newest_qemu} python3 -m unittest -v ${trial})
  set_tests_properties(vm_${trial} vm_${trial}_newest
    PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest;newest_qemu" RUN_SERIAL TRUE TIMEOUT 3600)
endforeach()

muster_add_test(vm_low_level_test TIER extended NEEDS test_programs
  COMMAND ${run_cases} vm_low_level_test --only LowLevel.test_a_scriptlet_edits_the_nvram
          LowLevel.test_backups_and_replicas_of_a_shared_volume_have_the_writes_of_a_second_vm)
muster_server_test(vm_low_level_test_all vm_low_level_test TIER long)
muster_add_test(vm_guests_trial TIER long NEEDS test_programs COMMAND ${with_guests} python3 -m unittest -v vm_guests_trial PROPERTIES RUN_SERIAL TRUE)
set_tests_properties(vm_low_level_test vm_low_level_test_all vm_guests_trial PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest" TIMEOUT 1800
  ENVIRONMENT_MODIFICATION MUSTER_INCUS=set:${CMAKE_SOURCE_DIR}/build/incus-client-7/incus)
