muster_sources(sources .)
muster_library(muster_drills SOURCES ${sources} LINKS muster_vaults muster_differences)
