muster_sources(sources .)
muster_library(muster_maintenance SOURCES ${sources} LINKS muster_workflows)
