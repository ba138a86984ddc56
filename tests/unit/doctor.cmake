muster_test(doctor_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/doctor_test.cpp LINKS muster_doctor_core)
