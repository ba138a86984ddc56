# One file a concern registers itself here: add tests/unit/<concern>.cmake
file(GLOB concern_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cmake)
foreach(concern_file IN LISTS concern_files)
  include(${concern_file})
endforeach()

# Each source of these programs instantiates the same templates, so they are compiled in batches. The sources that are
# compiled alone define helpers whose names other sources also use.
set_target_properties(state_test cores_test http_test network_rules_test services_test spread_test
  PROPERTIES UNITY_BUILD ${MUSTER_BATCHES} UNITY_BUILD_BATCH_SIZE ${MUSTER_BATCH_SIZE})
set_source_files_properties(applications_test.cpp desks_test.cpp digests_test.cpp scheduler_test.cpp replicas_search_test.cpp parcels_test.cpp
  schedules_test.cpp orphan_cleanup_test.cpp wishes_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
