muster_core(muster_events_core
  SOURCES event_search.cpp listener_core.cpp narration.cpp exchange/backlog.cpp exchange/event_routes.cpp exchange/exchange_core.cpp
  LINKS muster_state_core)
muster_library(muster_events SOURCES event_hub.cpp event_log.cpp exchange/exchange_actor.cpp
  LINKS muster_events_core muster_host muster_raft CAF::core CAF::io)
