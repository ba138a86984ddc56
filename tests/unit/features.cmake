muster_test(features_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/features_test.cpp LINKS muster_records)
