muster_test(overview_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/overview_test.cpp ${CMAKE_CURRENT_LIST_DIR}/problems_test.cpp
  LINKS muster_overview_core muster_map_view)
target_compile_definitions(overview_test PRIVATE MUSTER_SOURCE="${CMAKE_SOURCE_DIR}")
