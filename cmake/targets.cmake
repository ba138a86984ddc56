# Functions that declare libraries and programs. tests/unit/dependencies_test.py enforces which directory may include which.
add_library(muster_warnings INTERFACE)
target_compile_options(muster_warnings INTERFACE
  -Wall -Wextra -Wpedantic
  # g++ reports a conversion inside every BOOST_TEST that has a message.
  $<$<NOT:$<BOOL:$<TARGET_PROPERTY:MUSTER_USES_BOOST_TEST>>>:-Wconversion>
  -Wshadow
  $<$<CXX_COMPILER_ID:Clang>:-Wno-sign-conversion>  # not part of -Wconversion in g++
  # g++ gives these warnings for correct code: subobject-linkage for every batch of sources, dangling-reference for
  # every function that returns a reference and is passed a temporary, and the last two for temporaries in `?:`.
  $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized -Wno-restrict -Wno-subobject-linkage -Wno-dangling-reference
    -Wdangling-pointer=1 -Wno-free-nonheap-object>)

# Warnings are errors only with the compiler that the project is tested with. A new warning of
# another compiler or distribution must not keep a user from building.
cmake_host_system_information(RESULT distribution QUERY DISTRIB_ID)
if(distribution STREQUAL debian AND "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^GNU 16\\.")
  target_compile_options(muster_warnings INTERFACE -Werror)
endif()

# g++ collects garbage from 128 MiB on, which frees little in a large batch and takes about 7 % of the time.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=2097152>)

# Sources of a library are compiled in batches, so that they share the instantiations of templates.
option(MUSTER_BATCHES "compile the sources of a library in batches" ON)
# Larger batches shorten a whole build, and lengthen the build after an edit.
set(MUSTER_BATCH_SIZE 40 CACHE STRING "sources in one batch")

include(${CMAKE_CURRENT_LIST_DIR}/headers.cmake)

# muster_library(NAME SOURCES a.cpp ... LINKS target ...): own code, own warnings, visible below the root.
function(muster_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${ARG_LINKS} PRIVATE muster_warnings)
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${MUSTER_BATCHES} UNITY_BUILD_BATCH_SIZE ${MUSTER_BATCH_SIZE})
  muster_use_headers(${name} ${ARG_LINKS})
endfunction()

# muster_sources(VARIABLE DIRECTORY...): the sources in the directories and below, except those of the cores declared so far.
function(muster_sources variable)
  list(TRANSFORM ARGN APPEND /*.cpp)
  file(GLOB_RECURSE found CONFIGURE_DEPENDS ${ARGN})
  list(TRANSFORM found REPLACE "/\\./" "/")
  get_property(cores GLOBAL PROPERTY MUSTER_CORE_SOURCES)
  list(REMOVE_ITEM found ${cores})
  set(${variable} ${found} PARENT_SCOPE)
endfunction()

# muster_core(NAME SOURCES ... LINKS ...): a pure core. It may link records and other cores, nothing else.
function(muster_core name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  foreach(link IN LISTS ARG_LINKS)
    if(NOT link MATCHES "_core$")
      message(FATAL_ERROR "${name} is a core: it may link records and cores, not ${link}")
    endif()
  endforeach()
  muster_library(${name} SOURCES ${ARG_SOURCES} LINKS muster_records ${ARG_LINKS})
  list(TRANSFORM ARG_SOURCES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  set_property(GLOBAL APPEND PROPERTY MUSTER_CORE_SOURCES ${ARG_SOURCES})
endfunction()

function(muster_executable name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE ${ARG_LINKS} muster_warnings)
  muster_use_headers(${name} ${ARG_LINKS})
endfunction()
