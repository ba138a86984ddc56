muster_server_test(packaging_test packaging_test PROPERTIES TIMEOUT 60)
# The files for Docker, checked without it. promtool is fetched once into the build directory.
muster_add_test(promtool COMMAND ./get-promtool ${CMAKE_SOURCE_DIR}/build/promtool PROPERTIES FIXTURES_SETUP promtool)
muster_add_test(compose_test COMMAND python3 -m unittest -v compose_test
  PROPERTIES FIXTURES_REQUIRED promtool ENVIRONMENT_MODIFICATION PROMTOOL=set:${CMAKE_SOURCE_DIR}/build/promtool/promtool)
# Like the linters, the demo's own build uses the time in which other tests wait. The two take turns.
muster_add_test(demo_build TIER extended COMMAND chrt --idle 0 ${CMAKE_SOURCE_DIR}/tools/dev build demo --target musterd muster
  PROPERTIES FIXTURES_SETUP demo COST 20000 RESOURCE_LOCK idle_time TIMEOUT 3600)
muster_server_test(demo_test demo_test TIER extended PROPERTIES FIXTURES_REQUIRED demo TIMEOUT 1200 RUN_SERIAL TRUE)
