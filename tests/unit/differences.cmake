muster_test(differences_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/differences_test.cpp LINKS muster_differences)
