muster_sources(sources .)
muster_library(muster_oidc SOURCES ${sources} LINKS muster_node muster_web PkgConfig::JOSE)
