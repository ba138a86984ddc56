muster_core(muster_keeper_core SOURCES keeper_core.cpp)

# Each driver is a file of its own, and is found by itself.
file(GLOB drivers CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} pools/*.cpp)
muster_library(muster_keeper
  SOURCES keeper_actor.cpp made_files.cpp ${drivers}
  LINKS muster_keeper_core muster_host muster_state_core muster_codec muster_container_files CAF::core)
