muster_sources(sources .)
muster_library(muster_membership SOURCES ${sources} LINKS muster_rpc muster_reconcile)
