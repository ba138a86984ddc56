# How tests are registered. Each test has one label, its tier, by which `tools/dev test` selects it:
#
#   unit, actor   no servers and no root; `tools/dev test --quick`
#   cluster       real servers; with the two above, `tools/dev test`
#   ci            linters, the trial's replay and further features; `tools/dev test --ci`
#   extended      slower tests and the guest, on the optimised build; `tools/dev test --extended`
#   long          other platforms and long trials; `tools/dev test --long`
#
# A test takes its tier from TIER, or else from the variable `test_tier` of its directory. Each
# test also has a target `for_NAME`, which builds only what that test needs.

# The programs that tests with real servers start.
add_custom_target(test_programs)
add_dependencies(test_programs musterd musterd-next muster muster-agent muster-scriptlet muster-check muster-change-row
  muster-load muster-virtual-box chaos_clock)

# muster_add_test(NAME [TIER tier] [DOWNLOADS] [NEEDS target ...] COMMAND ... [PROPERTIES name value ...])
# A test that needs muster's programs runs in its own namespaces, unless it is a long trial. With DOWNLOADS, the test
# keeps the host's network.
function(muster_add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "DOWNLOADS" "TIER" "NEEDS;COMMAND;PROPERTIES")
  set(tests ${CMAKE_SOURCE_DIR}/tests)
  if(NOT ARG_TIER)
    set(ARG_TIER ${test_tier})
  endif()
  if(NOT ARG_TIER MATCHES "^(unit|actor|cluster|ci|extended|long)$")
    message(FATAL_ERROR "The test ${name} has no valid tier: \"${ARG_TIER}\"")
  endif()
  if(ARG_TIER STREQUAL long)
    set(only_if_asked CONFIGURATIONS long)  # a plain `ctest` must not start hours of trials
  elseif(ARG_NEEDS MATCHES "test_programs|packaging")
    set(isolate python3 ${tests}/support/isolate.py --cpu-report ${CMAKE_BINARY_DIR}/cpu-seconds/${name})
    if(ARG_DOWNLOADS)
      list(APPEND isolate --downloads)
    endif()
  endif()
  add_test(NAME ${name} COMMAND ${isolate} ${ARG_COMMAND} ${only_if_asked} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS ${ARG_TIER} TIMEOUT 1200 ENVIRONMENT
    "MUSTER_BUILD=${CMAKE_BINARY_DIR};MUSTER_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${CMAKE_SOURCE_DIR}/tools:${tests}/cluster:${tests}/clients:${tests}/machines")
  if(ARG_PROPERTIES)
    set_tests_properties(${name} PROPERTIES ${ARG_PROPERTIES})
  endif()
  add_custom_target(for_${name})
  if(ARG_NEEDS)
    add_dependencies(for_${name} ${ARG_NEEDS})
  endif()
endfunction()

# muster_server_test(NAME MODULE [TIER tier] [CORE_CASES Class[.case] ...] [PROPERTIES name value ...])
# A Python module whose tests start real servers. With CORE_CASES, these cases form NAME in the
# given tier, and all others form NAME_rest in the extended tier.
function(muster_server_test name module)
  cmake_parse_arguments(PARSE_ARGV 2 ARG "" "TIER" "CORE_CASES;PROPERTIES")
  set(run python3 -W ignore ${CMAKE_SOURCE_DIR}/tests/support/run_cases.py ${module})
  if(ARG_CORE_CASES)
    muster_add_test(${name}_rest TIER extended NEEDS test_programs COMMAND ${run} --except ${ARG_CORE_CASES} PROPERTIES ${ARG_PROPERTIES})
    list(APPEND run --only ${ARG_CORE_CASES})
  endif()
  muster_add_test(${name} TIER "${ARG_TIER}" NEEDS test_programs COMMAND ${run} PROPERTIES ${ARG_PROPERTIES})
endfunction()

# Test cases run once: optimising them takes far longer than they do. What they call is optimised.
muster_precompile(_of_tests HEADERS <boost/test/unit_test.hpp> OPTIONS -O0)

# muster_test(NAME [HOT] SOURCES ... LINKS ...): a Boost.Test program that ctest runs by its own name.
# HOT: the test computes much, so it is compiled with the optimisation of the build.
function(muster_test name)
  cmake_parse_arguments(ARG "HOT" "" "SOURCES;LINKS" ${ARGN})
  if(NOT ARG_HOT)
    set(headers_suffix _of_tests)
  endif()
  muster_executable(${name} SOURCES ${ARG_SOURCES} LINKS ${ARG_LINKS} muster_test_main)
  set_target_properties(${name} PROPERTIES MUSTER_USES_BOOST_TEST ON)
  if(NOT ARG_HOT)
    target_compile_options(${name} PRIVATE -O0)
  endif()
  muster_add_test(${name} NEEDS ${name} COMMAND ${name} --log_level=test_suite --color_output=no
    PROPERTIES WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
endfunction()
