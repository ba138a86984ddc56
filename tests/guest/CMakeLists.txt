# The process namespace ends QEMU and everything else when ctest kills the test.
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # sanitized programs are too slow and too large for the emulated guest
  add_test(NAME guest_test COMMAND unshare --pid --fork --kill-child --mount-proc python3 -m unittest -v guest_test
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(guest_test PROPERTIES LABELS extended TIMEOUT 2400 PROCESSORS 2
    ENVIRONMENT "MUSTER_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONPATH=${CMAKE_SOURCE_DIR}/tools;PYTHONDONTWRITEBYTECODE=1")
endif()
