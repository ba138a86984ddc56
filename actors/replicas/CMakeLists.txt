muster_sources(sources .)
muster_library(muster_replicas SOURCES ${sources} LINKS muster_instances muster_rpc)
