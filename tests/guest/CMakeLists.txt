if(CMAKE_CXX_FLAGS MATCHES "-O2")  # other builds are too slow and too large for the emulated guest
  muster_add_test(guest_test DOWNLOADS NEEDS packaging COMMAND python3 -m unittest -v guest_test
    PROPERTIES TIMEOUT 2400 RUN_SERIAL TRUE)  # beside other tests, the emulated guest misses musterd's deadlines
endif()
