muster_test(failover_rules_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/verdict_test.cpp ${CMAKE_CURRENT_LIST_DIR}/reference_table_test.cpp
  LINKS muster_failover_core muster_state_core muster_map_view)
