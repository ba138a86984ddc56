muster_core(muster_fence_core SOURCES lease.cpp healing_conditions.cpp)

muster_library(muster_guard SOURCES guard.cpp LINKS muster_container_files)

muster_library(muster_fence SOURCES fence.cpp
               LINKS muster_fence_core muster_guard muster_state_core CAF::core)
