muster_test(move_state_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/move_state_test.cpp LINKS muster_records)
