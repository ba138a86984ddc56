# The process namespace ends QEMU when ctest kills the test.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  foreach(name kernel_networks passthrough vm_fast_paths)
    muster_add_test(${name}_test TIER long NEEDS packaging
      COMMAND ${CMAKE_COMMAND} -E env --modify PYTHONPATH=path_list_prepend:${CMAKE_SOURCE_DIR}/tests/storage
              unshare --pid --fork --kill-child --mount-proc python3 -m unittest -v ${name}_trial
      PROPERTIES TIMEOUT 7200 RUN_SERIAL TRUE ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_prepend:${CMAKE_SOURCE_DIR}/tests/guest)
  endforeach()
endif()
