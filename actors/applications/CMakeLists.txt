muster_sources(sources .)
muster_library(muster_applications SOURCES ${sources} LINKS muster_workflows)
