muster_server_test(packaging_test packaging_test)
muster_server_test(readme_test readme_test)
# The files for Docker, checked without it. promtool is fetched once into the build directory.
muster_add_test(promtool COMMAND ./get-promtool ${CMAKE_SOURCE_DIR}/build/promtool PROPERTIES FIXTURES_SETUP promtool)
muster_add_test(compose_test COMMAND python3 -m unittest -v compose_test
  PROPERTIES FIXTURES_REQUIRED promtool ENVIRONMENT_MODIFICATION PROMTOOL=set:${CMAKE_SOURCE_DIR}/build/promtool/promtool)
muster_server_test(demo_test demo_test TIER extended)
