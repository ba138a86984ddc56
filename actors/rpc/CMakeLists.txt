muster_sources(sources .)
muster_library(muster_rpc SOURCES ${sources} LINKS muster_node)
