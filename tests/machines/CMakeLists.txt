# Emulated machines, with the stock client. Their guest is made once, in the build folder.
add_test(NAME machine_guest COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/guest.py ${CMAKE_SOURCE_DIR}/build/guest)
set_tests_properties(machine_guest PROPERTIES FIXTURES_SETUP machine_guest TIMEOUT 300)
file(GLOB tests CONFIGURE_DEPENDS *_test.py)
foreach(path ${tests})
  get_filename_component(name ${path} NAME_WE)
  add_test(NAME ${name} COMMAND python3 -W ignore -m unittest -v ${name} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED "incus_client;machine_guest" TIMEOUT 900 COST 100
    ENVIRONMENT "MUSTER_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONPATH=${CMAKE_SOURCE_DIR}/tools:${CMAKE_SOURCE_DIR}/tests/cluster:${CMAKE_SOURCE_DIR}/tests/clients;PYTHONDONTWRITEBYTECODE=1")
endforeach()
# Its lease is short.
set_tests_properties(moves_test PROPERTIES RUN_SERIAL TRUE)
