muster_sources(sources .)
muster_library(muster_usage SOURCES ${sources} LINKS muster_workflows)
