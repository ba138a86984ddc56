muster_core(muster_events_core SOURCES event_search.cpp listener_core.cpp narration.cpp LINKS muster_state_core)
muster_library(muster_events SOURCES event_hub.cpp event_log.cpp LINKS muster_events_core muster_host muster_raft CAF::core)
