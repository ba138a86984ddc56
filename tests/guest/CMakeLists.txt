# The process namespace ends QEMU and everything else when ctest kills the test.
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # sanitized programs are too slow and too large for the emulated guest
  muster_add_test(guest_test NEEDS packaging COMMAND unshare --pid --fork --kill-child --mount-proc python3 -m unittest -v guest_test
    PROPERTIES TIMEOUT 2400 RUN_SERIAL TRUE)  # beside other tests, the emulated guest misses musterd's deadlines
endif()
