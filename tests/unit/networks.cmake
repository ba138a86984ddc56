muster_test(network_rules_test
  SOURCES ${CMAKE_CURRENT_LIST_DIR}/network_rules_test.cpp network_hosts_test.cpp network_jobs_test.cpp kernel_networking_test.cpp passthrough_test.cpp
  LINKS muster_networks muster_scheduler_core muster_map_view)
