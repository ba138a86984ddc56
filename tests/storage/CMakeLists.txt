# The conformance suite for storage drivers. The process namespace ends QEMU when ctest kills a test.
muster_server_test(storage_local_drivers_test local_drivers_test)
muster_server_test(storage_ceph_faults_test ceph_faults_test TIER extended
  PROPERTIES TIMEOUT 1800 ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_prepend:${CMAKE_SOURCE_DIR}/tests/guest)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  foreach(name btrfs zfs lvm ceph ceph_failover cephfs pool_keys volume_keys s3 whole_product)
    muster_add_test(storage_${name}_test TIER long NEEDS packaging COMMAND unshare --pid --fork --kill-child --mount-proc python3 -m unittest -v ${name}_trial
      PROPERTIES TIMEOUT 10800 RUN_SERIAL TRUE ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_prepend:${CMAKE_SOURCE_DIR}/tests/guest)
  endforeach()
endif()
