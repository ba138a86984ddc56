# Other releases of Debian, each in a freshly installed root directory below build/platforms.
muster_add_test(platform_debian_12 COMMAND ./fresh bookworm create demo test package)
muster_add_test(platform_debian_13 COMMAND ./fresh trixie create demo test package)
muster_add_test(platform_debian_testing COMMAND ./fresh testing create compile)
set_tests_properties(platform_debian_12 platform_debian_13 platform_debian_testing PROPERTIES RUN_SERIAL TRUE TIMEOUT 5400)

# deploy/Dockerfile and the compose demo. The build downloads packages, so the test keeps the host's network.
muster_add_test(platform_container_image COMMAND python3 -m unittest -v container_image_test
  PROPERTIES RUN_SERIAL TRUE TIMEOUT 5400 ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests)

if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  muster_server_test(platform_mixed_releases mixed_releases_test
    PROPERTIES RUN_SERIAL TRUE TIMEOUT 5400 FIXTURES_REQUIRED "incus_client;machine_guest")
endif()
