muster_test(state_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/state_test.cpp
  ${CMAKE_CURRENT_LIST_DIR}/first_level_test.cpp ${CMAKE_CURRENT_LIST_DIR}/members_state_test.cpp ${CMAKE_CURRENT_LIST_DIR}/projects_state_test.cpp ${CMAKE_CURRENT_LIST_DIR}/restrictions_test.cpp ${CMAKE_CURRENT_LIST_DIR}/instance_references_test.cpp ${CMAKE_CURRENT_LIST_DIR}/kept_state_test.cpp ${CMAKE_CURRENT_LIST_DIR}/scheduler_wishes_test.cpp ${CMAKE_CURRENT_LIST_DIR}/events_test.cpp ${CMAKE_CURRENT_LIST_DIR}/narration_test.cpp ${CMAKE_CURRENT_LIST_DIR}/replica_records_test.cpp
  ${CMAKE_CURRENT_LIST_DIR}/access_state_test.cpp ${CMAKE_CURRENT_LIST_DIR}/event_cache_test.cpp
  LINKS muster_state_core muster_scheduler_core muster_problems_core muster_map_view muster_storage)
