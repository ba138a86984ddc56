# Injects faults into real processes in network namespaces. The test is skipped without root.
add_library(chaos_clock SHARED clock_jump.cpp)
target_link_libraries(chaos_clock PRIVATE muster_warnings ${CMAKE_DL_LIBS})
# Loaded before any sanitizer is.
target_compile_options(chaos_clock PRIVATE -fno-sanitize=all)
target_link_options(chaos_clock PRIVATE -fno-sanitize=all)
set_target_properties(chaos_clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
muster_add_test(chaos_test NEEDS test_programs COMMAND python3 -W ignore -m unittest -v chaos_test PROPERTIES RUN_SERIAL TRUE)

# The long trials, with their default sizes. docs/development/testing.md says what each does.
function(muster_trial name)
  muster_add_test(trial_${name} TIER long NEEDS test_programs COMMAND ${ARGN} PROPERTIES TIMEOUT 7200 RUN_SERIAL TRUE)
  set_tests_properties(trial_${name} PROPERTIES FIXTURES_REQUIRED incus_client)
endfunction()
foreach(trial applications kept_files moves networks replicas syncs
    slow_links soak tenants vault_recovery vaults verbs)
  muster_trial(${trial} ./${trial})
endforeach()
muster_trial(faults ./run --minutes 10)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  foreach(part moves faults loss)
    muster_trial(vms_${part} ./vms ${part})
  endforeach()
endif()
