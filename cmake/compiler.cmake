# The compiler's version, and its runtime libraries.
if(NOT "${CMAKE_CXX_COMPILER_ID}" MATCHES "^(GNU|Clang)$"
   OR (CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
   OR (CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "muster needs GCC 16 or later (Clang 22 for fuzzing), but ${CMAKE_CXX_COMPILER} is "
    "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. Put a newer g++ on the PATH, or run tools/get-toolchain.")
endif()

set(gcc ${CMAKE_CXX_COMPILER})
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  # Clang would choose the standard library of the distribution's older GCC.
  set(gcc g++)
  execute_process(COMMAND ${gcc} -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_directory)
  add_compile_options(--gcc-install-dir=${gcc_directory})
  add_link_options(--gcc-install-dir=${gcc_directory})
endif()

# A compiler that is not the distribution's has a newer libstdc++ than the servers. The programs then load a copy
# from the directory `lib` beside them. With static linking, Debian's C++ libraries would load the older version too.
execute_process(COMMAND ${gcc} -print-file-name=libstdc++.so OUTPUT_VARIABLE libstdcxx
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${libstdcxx} libstdcxx)
execute_process(COMMAND dpkg-query --search ${libstdcxx} RESULT_VARIABLE libstdcxx_search OUTPUT_QUIET ERROR_QUIET)
if(NOT libstdcxx_search EQUAL 0)
  cmake_path(GET libstdcxx PARENT_PATH compiler_libraries)
  set(MUSTER_RUNTIME_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/lib)
  file(MAKE_DIRECTORY ${MUSTER_RUNTIME_DIRECTORY})
  foreach(library libstdc++.so.6 libgcc_s.so.1)
    # Running programs may have the former copy mapped, so the copy is replaced and not overwritten.
    execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded --remove-section=.comment -o ${CMAKE_BINARY_DIR}/${library}
      ${compiler_libraries}/${library} COMMAND_ERROR_IS_FATAL ANY)
    file(RENAME ${CMAKE_BINARY_DIR}/${library} ${MUSTER_RUNTIME_DIRECTORY}/${library})
  endforeach()
  set(CMAKE_INSTALL_RPATH $ORIGIN/lib)
  # CMake would pad a separate path for the build directory with empty entries, which stand for the working directory.
  set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
endif()

# A libstdc++ that was configured for an old C library, as conda-forge's was, measures the timeouts of condition variables
# and mutexes on the wall clock. A step of that clock would then stall a member. These macros affect only inline code.
add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1 _GLIBCXX_USE_PTHREAD_MUTEX_CLOCKLOCK=1 _GLIBCXX_USE_PTHREAD_RWLOCK_CLOCKLOCK=1)
