muster_sources(sources .)
muster_library(muster_vaults SOURCES ${sources} LINKS muster_workflows)
