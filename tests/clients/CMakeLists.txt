# The stock incus client; fetched once into the build folder.
add_test(NAME incus_client COMMAND ${CMAKE_SOURCE_DIR}/tools/get-incus-client ${CMAKE_SOURCE_DIR}/build/incus-client)
set_tests_properties(incus_client PROPERTIES FIXTURES_SETUP incus_client TIMEOUT 300)
foreach(concern abroad console incus incusd journeys projects refresh)
  add_test(NAME clients_${concern}_test COMMAND python3 -W ignore -m unittest -v ${concern}_test
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(clients_${concern}_test PROPERTIES FIXTURES_REQUIRED incus_client TIMEOUT 600
    ENVIRONMENT "MUSTER_BIN=${CMAKE_BINARY_DIR}/bin;MUSTER_INCUS=${CMAKE_SOURCE_DIR}/build/incus-client/incus;PYTHONPATH=${CMAKE_SOURCE_DIR}/tools:${CMAKE_SOURCE_DIR}/tests/cluster;PYTHONDONTWRITEBYTECODE=1")
endforeach()
