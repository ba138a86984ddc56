# Emulated virtual machines, with the stock client. Their image is made once, in the build directory.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  return()  # muster runs virtual machines on x86_64 only
endif()
muster_add_test(machine_guest COMMAND ./guest.py ${CMAKE_SOURCE_DIR}/build/guest PROPERTIES FIXTURES_SETUP machine_guest)
muster_server_test(machines_test machines_test)
muster_server_test(adopt_test adopt_test CORE_CASES Adopt.test_a_disk_of_each_format Adopt.test_a_container_of_proxmox)
muster_server_test(moves_test moves_test TIER extended PROPERTIES RUN_SERIAL TRUE)  # its lease is short
muster_server_test(adopt_inputs_test adopt_inputs_test TIER extended)
muster_server_test(kvm_trial_test kvm_trial_test TIER long PROPERTIES RUN_SERIAL TRUE)  # the trial has a deadline
muster_server_test(machine_devices_test machine_devices_test TIER long)
muster_server_test(live_moves_test live_moves_test TIER long PROPERTIES RUN_SERIAL TRUE)
set_tests_properties(machine_devices_test live_moves_test PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest" TIMEOUT 1800)
set_tests_properties(machines_test adopt_inputs_test adopt_test adopt_test_rest moves_test PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest" TIMEOUT 900 COST 100)
