muster_sources(sources .)
muster_library(muster_audit SOURCES ${sources} LINKS muster_node muster_events)
