muster_test(spread_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/spread_test.cpp keeper_test.cpp wishes_test.cpp addresses_test.cpp net_interfaces_test.cpp hardware_test.cpp orphan_cleanup_test.cpp
  LINKS muster_state_core muster_reconcile_core muster_map_view muster_http)
