# Functions that declare libraries and programs. tests/unit/dependencies_test.py enforces which directory may include which.
add_library(muster_warnings INTERFACE)
target_compile_options(muster_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wshadow
  # False alarms of g++. It gives the third for every batch of sources, and from version 13 on the
  # last for every function that returns a reference and is passed a temporary.
  $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized -Wno-restrict -Wno-subobject-linkage -Wno-dangling-reference>)

# Warnings are errors only with the compilers that the project is tested with. A new warning of
# another compiler or distribution must not keep a user from building.
cmake_host_system_information(RESULT distribution QUERY DISTRIB_ID)
string(REGEX MATCH "^[0-9]+" compiler_major ${CMAKE_CXX_COMPILER_VERSION})
if(distribution STREQUAL debian AND "${CMAKE_CXX_COMPILER_ID} ${compiler_major}" MATCHES "^(GNU (12|14)|Clang 14)$")
  target_compile_options(muster_warnings INTERFACE -Werror)
endif()

# g++ collects garbage from 128 MiB on, which frees little in a large batch and takes about 7 % of the time.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=2097152>)

# Sources of a library are compiled in batches: half the work of a whole build.
option(MUSTER_BATCHES "compile the sources of a library in batches" ON)
# Optimising the templates that all sources use is a third of a small batch. The release preset takes larger batches.
set(MUSTER_BATCH_SIZE 12 CACHE STRING "sources in one batch")

# Headers of others that most files read, compiled once: those of the standard, and with CAF's for
# targets that see CAF. Own headers are not among them.
set(standard_headers <algorithm> <atomic> <chrono> <condition_variable> <deque> <filesystem> <fstream> <functional> <future>
  <map> <memory> <mutex> <optional> <set> <sstream> <string> <string_view> <thread> <variant> <vector>)
set(caf_headers <caf/actor_system.hpp> <caf/event_based_actor.hpp> <caf/scoped_actor.hpp> <caf/send.hpp>
  <caf/stateful_actor.hpp> <caf/typed_actor.hpp> <caf/typed_event_based_actor.hpp> <caf/io/middleman.hpp>)
add_library(muster_standard_headers STATIC ${CMAKE_SOURCE_DIR}/cmake/empty.cpp)
target_link_libraries(muster_standard_headers PRIVATE muster_warnings) # the flags must be the same
target_precompile_headers(muster_standard_headers PRIVATE ${standard_headers})
add_library(muster_caf_headers STATIC ${CMAKE_SOURCE_DIR}/cmake/empty.cpp)
target_link_libraries(muster_caf_headers PRIVATE CAF::core CAF::io muster_warnings)
target_precompile_headers(muster_caf_headers PRIVATE ${standard_headers} ${caf_headers})

# Whether a target sees CAF follows from what it links. `headers_for` is set by muster_test.
function(muster_headers name)
  set(sees_caf FALSE)
  foreach(link IN LISTS ARGN)
    if(link MATCHES "^CAF::")
      set(sees_caf TRUE)
    elseif(TARGET ${link})
      get_target_property(inherited ${link} MUSTER_SEES_CAF)
      if(inherited)
        set(sees_caf TRUE)
      endif()
    endif()
  endforeach()
  set_target_properties(${name} PROPERTIES MUSTER_SEES_CAF ${sees_caf})
  if(sees_caf)
    target_precompile_headers(${name} REUSE_FROM muster_caf_headers${headers_for})
  else()
    target_precompile_headers(${name} REUSE_FROM muster_standard_headers${headers_for})
  endif()
endfunction()

# muster_library(NAME SOURCES a.cpp ... LINKS target ...): own code, own warnings, visible below the root.
function(muster_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINKS" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${ARG_LINKS} PRIVATE muster_warnings)
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${MUSTER_BATCHES} UNITY_BUILD_BATCH_SIZE ${MUSTER_BATCH_SIZE})
  muster_headers(${name} ${ARG_LINKS})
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
  muster_headers(${name} ${ARG_LINKS})
endfunction()
