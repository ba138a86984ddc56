muster_sources(sources .)
muster_library(muster_notifications SOURCES ${sources} LINKS muster_node muster_events_core muster_web)
