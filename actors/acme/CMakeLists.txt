muster_sources(sources .)
muster_library(muster_acme SOURCES ${sources} LINKS muster_node muster_host)
