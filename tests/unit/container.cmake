muster_test(container_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/container_test.cpp ${CMAKE_CURRENT_LIST_DIR}/template_test.cpp LINKS muster_host_instances muster_templates_core muster_instances_core)
