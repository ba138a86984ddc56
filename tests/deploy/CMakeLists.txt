add_test(NAME packaging_test COMMAND python3 -W ignore -m unittest -v packaging_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(packaging_test PROPERTIES TIMEOUT 60
  ENVIRONMENT "MUSTER_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONPATH=${CMAKE_SOURCE_DIR}/tools;PYTHONDONTWRITEBYTECODE=1")
# What is for Docker, checked without it. promtool is fetched once into the build folder.
add_test(NAME promtool COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/get-promtool ${CMAKE_SOURCE_DIR}/build/promtool)
set_tests_properties(promtool PROPERTIES FIXTURES_SETUP promtool TIMEOUT 300)
add_test(NAME compose_test COMMAND python3 -m unittest -v compose_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(compose_test PROPERTIES FIXTURES_REQUIRED promtool
  ENVIRONMENT "PROMTOOL=${CMAKE_SOURCE_DIR}/build/promtool/promtool;PYTHONDONTWRITEBYTECODE=1")
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # the demo is built without, and cannot load their libraries
  add_test(NAME demo_test COMMAND python3 -m unittest -v demo_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(demo_test PROPERTIES TIMEOUT 1200 RUN_SERIAL TRUE
    ENVIRONMENT "PYTHONPATH=${CMAKE_SOURCE_DIR}/tools;PYTHONDONTWRITEBYTECODE=1")
endif()
