muster_test(log_repair_test SOURCES ${CMAKE_CURRENT_LIST_DIR}/log_repair_test.cpp log_damage_test.cpp LINKS muster_raft_core muster_sector_disk)
