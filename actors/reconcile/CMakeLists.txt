muster_core(muster_reconcile_core SOURCES keeper_core.cpp)

muster_sources(sources .)
muster_library(muster_reconcile SOURCES ${sources} LINKS muster_reconcile_core muster_host_instances muster_state_core CAF::core)
