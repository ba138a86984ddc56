muster_library(muster_sector_disk SOURCES world/sector_disk.cpp LINKS muster_raft_log)
muster_library(muster_simulator
  SOURCES world/schedule.cpp world/network.cpp world/disk.cpp world/marks.cpp
          rules/invariants.cpp rules/invariants_election.cpp rules/invariants_log.cpp rules/invariants_members.cpp rules/invariants_repair.cpp
          members/member.cpp members/cluster.cpp members/core_marks.cpp members/describe.cpp
          workload.cpp faults.cpp faults_network.cpp faults_members.cpp faults_damage.cpp liveness.cpp simulation.cpp
  LINKS muster_raft_core muster_roles_core muster_state_core muster_map_view muster_sector_disk muster_codec muster_checkers)
muster_library(muster_scenario
  SOURCES scenario/scenario.cpp scenario/scenario_verbs.cpp scenario/scenario_file.cpp
  LINKS muster_simulator)

set(commit_header ${CMAKE_BINARY_DIR}/commit/tests/simulation/commit.hpp)
add_custom_target(simulation_commit BYPRODUCTS ${commit_header}
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DOUT=${commit_header}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/commit.cmake)
muster_library(muster_seeds SOURCES seeds.cpp LINKS muster_simulator)
target_include_directories(muster_seeds PRIVATE ${CMAKE_BINARY_DIR}/commit)
add_dependencies(muster_seeds simulation_commit)

muster_executable(muster-sim SOURCES sim_main.cpp LINKS muster_seeds)
muster_executable(muster-scenarios SOURCES scenario/scenario_main.cpp LINKS muster_scenario)

muster_test(simulation_test HOT
  SOURCES simulation_test.cpp large_test.cpp rules/invariants_test.cpp scenario/scenario_test.cpp
  LINKS muster_scenario)
muster_add_test(scenarios NEEDS muster-scenarios COMMAND muster-scenarios ${CMAKE_CURRENT_SOURCE_DIR}/scenarios)
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # slower by an order of magnitude: too few seeds for all marks
  set(seeds --seeds 100)
else()
  set(seeds --seeds 2000 --marks)
endif()
muster_add_test(simulation_seeds TIER extended NEEDS muster-sim COMMAND muster-sim ${seeds} --jobs ${cores} PROPERTIES RUN_SERIAL TRUE)
set_target_properties(muster_simulator PROPERTIES UNITY_BUILD_BATCH_SIZE 13)  # local names clash in a larger batch
