muster_server_test(packaging_test packaging_test PROPERTIES TIMEOUT 60)
# The files for Docker, checked without it. promtool is fetched once into the build directory.
muster_add_test(promtool COMMAND ./get-promtool ${CMAKE_SOURCE_DIR}/build/promtool PROPERTIES FIXTURES_SETUP promtool)
muster_add_test(compose_test COMMAND python3 -m unittest -v compose_test
  PROPERTIES FIXTURES_REQUIRED promtool ENVIRONMENT_MODIFICATION PROMTOOL=set:${CMAKE_SOURCE_DIR}/build/promtool/promtool)
muster_server_test(demo_test demo_test TIER extended PROPERTIES RUN_SERIAL TRUE)

# Without a release build, the demo compiles its own programs with clang. This second build is too slow for CI.
muster_add_test(demo_build TIER long COMMAND ${CMAKE_SOURCE_DIR}/tools/dev build demo --target musterd muster
  PROPERTIES FIXTURES_SETUP demo TIMEOUT 3600 RUN_SERIAL TRUE)
muster_add_test(platform_demo TIER long COMMAND python3 -m unittest -v demo_test
  PROPERTIES FIXTURES_REQUIRED demo RUN_SERIAL TRUE ENVIRONMENT_MODIFICATION MUSTER_BIN=set:${CMAKE_SOURCE_DIR}/build/demo/bin)
