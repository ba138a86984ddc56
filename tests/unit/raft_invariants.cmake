muster_test(raft_invariants_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/raft_invariants_test.cpp LINKS muster_raft_core)
