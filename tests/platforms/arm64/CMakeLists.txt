# arm64, tested from an x86_64 host. The cross build is in build/arm64; native builds on arm64 run
# the ordinary tests instead.
if(CMAKE_CROSSCOMPILING OR NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  return()
endif()

set(isolated_python unshare --pid --fork --kill-child --mount-proc python3)
add_test(NAME arm64_build COMMAND python3 cross_build.py WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
foreach(name unit cluster)
  add_test(NAME arm64_${name}_test COMMAND ${isolated_python} -m unittest -v ${name}_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(arm64_${name}_test PROPERTIES FIXTURES_REQUIRED arm64)
endforeach()
set_tests_properties(arm64_build PROPERTIES FIXTURES_SETUP arm64)
set_tests_properties(arm64_build arm64_unit_test arm64_cluster_test PROPERTIES LABELS long RUN_SERIAL TRUE TIMEOUT 7200
  ENVIRONMENT "MUSTER_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONPATH=${CMAKE_SOURCE_DIR}/tools:${CMAKE_SOURCE_DIR}/tests/guest;PYTHONDONTWRITEBYTECODE=1")
