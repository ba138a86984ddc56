# The stock incus client; fetched once into the build folder.
add_test(NAME incus_client COMMAND ${CMAKE_SOURCE_DIR}/tools/get-incus-client ${CMAKE_SOURCE_DIR}/build/incus-client)
# That of 6.0 knows no registries.
add_test(NAME incus_client_7 COMMAND ${CMAKE_SOURCE_DIR}/tools/get-incus-client ${CMAKE_SOURCE_DIR}/build/incus-client-7 trixie-backports)
set_tests_properties(incus_client incus_client_7 PROPERTIES FIXTURES_SETUP incus_client TIMEOUT 300)
foreach(concern abroad applications console incus incusd journeys projects refresh rogue_registry vaults)
  set(client incus-client)
  if(concern MATCHES "applications|registry")
    set(client incus-client-7)
  endif()
  add_test(NAME clients_${concern}_test COMMAND python3 -W ignore -m unittest -v ${concern}_test
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(clients_${concern}_test PROPERTIES FIXTURES_REQUIRED incus_client TIMEOUT 600
    ENVIRONMENT "MUSTER_BIN=${CMAKE_BINARY_DIR}/bin;MUSTER_INCUS=${CMAKE_SOURCE_DIR}/build/${client}/incus;PYTHONPATH=${CMAKE_SOURCE_DIR}/tools:${CMAKE_SOURCE_DIR}/tests/cluster;PYTHONDONTWRITEBYTECODE=1")
endforeach()
set_tests_properties(clients_applications_test clients_vaults_test PROPERTIES COST 100)
