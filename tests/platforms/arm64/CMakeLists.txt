# arm64, tested from an x86_64 host. The cross build is in build/arm64; native builds on arm64 run
# the ordinary tests instead.
if(CMAKE_CROSSCOMPILING OR NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  return()
endif()

muster_add_test(arm64_build COMMAND python3 cross_build.py PROPERTIES FIXTURES_SETUP arm64)
foreach(name unit cluster)
  muster_add_test(arm64_${name}_test NEEDS musterd muster
    COMMAND unshare --pid --fork --kill-child --mount-proc python3 -m unittest -v ${name}_test PROPERTIES FIXTURES_REQUIRED arm64)
endforeach()
set_tests_properties(arm64_build arm64_unit_test arm64_cluster_test PROPERTIES RUN_SERIAL TRUE TIMEOUT 7200
  ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_prepend:${CMAKE_SOURCE_DIR}/tests/guest)
