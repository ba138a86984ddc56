muster_sources(sources .)
muster_library(muster_notifications SOURCES ${sources} LINKS muster_problems muster_workflows muster_events_core muster_web)
