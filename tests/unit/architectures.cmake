muster_test(architectures_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/architectures_test.cpp LINKS muster_scheduler_core)
