# In a real browser.
add_test(NAME page_test COMMAND python3 -W ignore -m unittest -v page_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(page_test PROPERTIES TIMEOUT 300 PROCESSORS 2 FIXTURES_REQUIRED incus_client
  ENVIRONMENT "MUSTER_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONPATH=${CMAKE_SOURCE_DIR}/tools:${CMAKE_SOURCE_DIR}/tests/cluster:${CMAKE_SOURCE_DIR}/tests/clients;PYTHONDONTWRITEBYTECODE=1")
