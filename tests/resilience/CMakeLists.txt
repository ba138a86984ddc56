# Drills, rolling maintenance, witnesses and planned outages.
muster_server_test(resilience_drills_test drills_test)
muster_server_test(resilience_maintenance_test maintenance_test TIER ci CORE_CASES Plans.test_plan_stops_at_a_failed_command_and_resumes_there)
muster_server_test(resilience_witness_test witness_test TIER ci CORE_CASES Witness.test_a_witness_refuses_objects_and_sets_up_nothing)

set(trials drill_trial maintenance_trial maintenance_outage_trial witness_trial shutdown_trial)
foreach(module IN LISTS trials)
  muster_server_test(resilience_${module} ${module} TIER long PROPERTIES TIMEOUT 3600 RUN_SERIAL TRUE FIXTURES_REQUIRED incus_client
    ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests/chaos)
endforeach()
set_property(TEST resilience_maintenance_trial APPEND PROPERTY ENVIRONMENT_MODIFICATION MUSTER_INCUS=set:${CMAKE_SOURCE_DIR}/build/incus-client-7/incus)
# The process namespace ends QEMU when ctest kills the test.
muster_add_test(resilience_watchdog_trial TIER long NEEDS packaging
  COMMAND ${CMAKE_COMMAND} -E env --modify PYTHONPATH=path_list_prepend:${CMAKE_SOURCE_DIR}/tests/storage
          unshare --pid --fork --kill-child --mount-proc python3 -m unittest -v watchdog_trial
  PROPERTIES TIMEOUT 3600 RUN_SERIAL TRUE ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_prepend:${CMAKE_SOURCE_DIR}/tests/guest)
