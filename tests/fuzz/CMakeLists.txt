# Six targets. Built with the preset `fuzz` (clang) libFuzzer drives them; everywhere else they replay
# what is in the corpus. CMAKE_CXX_FLAGS of that preset instruments all code.
function(muster_fuzz target)
  cmake_parse_arguments(ARG "" "" "LINKS" ${ARGN})
  if(MUSTER_FUZZ)
    muster_executable(fuzz_${target} SOURCES ${target}.cpp LINKS ${ARG_LINKS})
    target_link_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
  else()
    muster_executable(fuzz_${target} SOURCES ${target}.cpp replay_main.cpp LINKS ${ARG_LINKS})
    muster_add_test(fuzz_${target}_corpus NEEDS fuzz_${target} COMMAND fuzz_${target} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${target}
      PROPERTIES TIMEOUT 120)
  endif()
endfunction()

muster_fuzz(link_frames LINKS muster_codec muster_link_core CAF::core)
muster_fuzz(stored_entries LINKS muster_codec muster_storage)
muster_fuzz(snapshot_stream LINKS muster_storage)
muster_fuzz(request_heads LINKS muster_http_server)
muster_fuzz(documents LINKS muster_image_files muster_instances_core muster_templates_core)
muster_fuzz(network_values LINKS muster_records)
muster_executable(fuzz-seeds SOURCES seeds_main.cpp LINKS muster_codec muster_storage)
