muster_sources(sources .)
muster_library(muster_pools SOURCES ${sources} LINKS muster_reconcile muster_host CAF::core)
