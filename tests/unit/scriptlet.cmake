muster_test(scriptlet_test HOT SOURCES ${CMAKE_CURRENT_LIST_DIR}/scriptlet_test.cpp LINKS muster_scriptlet)
add_dependencies(scriptlet_test muster-scriptlet)
set_tests_properties(scriptlet_test PROPERTIES RUN_SERIAL TRUE) # scriptlets have a time limit
