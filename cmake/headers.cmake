# Precompiled headers. Parsing the same headers in every batch would take a large part of the build.
# Each layer contains the layers before it, and lists only headers that most sources of its targets include.
# The linter compiles without the project's precompiled headers, so a source must still include what it uses.
set(header_layers records actors node http)
set(headers_of_records <algorithm> <atomic> <chrono> <condition_variable> <deque> <filesystem> <fstream> <functional> <future>
  <map> <memory> <mutex> <optional> <set> <sstream> <string> <string_view> <thread> <variant> <vector>
  schemas/box/container.hpp schemas/commands.hpp schemas/raft_types.hpp schemas/row_changes.hpp schemas/state_view.hpp)
set(headers_of_actors ${headers_of_records} <caf/actor_system.hpp> <caf/event_based_actor.hpp> <caf/scoped_actor.hpp> <caf/send.hpp>
  <caf/stateful_actor.hpp> <caf/typed_actor.hpp> <caf/typed_event_based_actor.hpp> <caf/io/middleman.hpp>
  schemas/box/requests.hpp schemas/codec/codec.hpp)
set(headers_of_node ${headers_of_actors} actors/node/node.hpp)
set(headers_of_http ${headers_of_node} http/routing/api.hpp)
# A target uses the last layer whose library it is, or links directly or indirectly.
set(library_of_actors CAF::core)
set(library_of_node muster_node)
set(library_of_http muster_http)

# muster_precompile(SUFFIX [HEADERS header ...] [OPTIONS flag ...]): a target muster_LAYER_headersSUFFIX for each layer.
function(muster_precompile suffix)
  cmake_parse_arguments(ARG "" "" "HEADERS;OPTIONS" ${ARGN})
  foreach(layer IN LISTS header_layers)
    set(name muster_${layer}_headers${suffix})
    set(headers ${headers_of_${layer}} ${ARG_HEADERS})
    list(TRANSFORM headers PREPEND ${CMAKE_SOURCE_DIR}/ REGEX "^[^<]")
    add_library(${name} STATIC EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/cmake/empty.cpp)
    target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
    target_link_libraries(${name} PRIVATE muster_warnings)  # the flags must be those of the users
    target_compile_options(${name} PRIVATE ${ARG_OPTIONS})
    target_precompile_headers(${name} PRIVATE ${headers})
  endforeach()
endfunction()
muster_precompile("")

# muster_use_headers(NAME LINK...): muster_test sets `headers_suffix`.
function(muster_use_headers name)
  set(linked ${name} ${ARGN})
  foreach(link IN LISTS ARGN)
    if(TARGET ${link})
      get_property(inherited TARGET ${link} PROPERTY MUSTER_LAYER_LIBRARY)
      list(APPEND linked ${inherited})
    endif()
  endforeach()
  set(chosen records)
  foreach(layer IN LISTS header_layers)
    if("${library_of_${layer}}" IN_LIST linked)
      set(chosen ${layer})
    endif()
  endforeach()
  set_target_properties(${name} PROPERTIES MUSTER_LAYER_LIBRARY "${library_of_${chosen}}")
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_precompile_headers(${name} REUSE_FROM muster_${chosen}_headers${headers_suffix})
endfunction()
