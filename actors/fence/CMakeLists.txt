muster_core(muster_fence_core SOURCES lease.cpp LINKS muster_state_core)

muster_library(muster_fence SOURCES fence.cpp healer.cpp previous_run.cpp watchdog_settings.cpp LINKS muster_fence_core muster_host_instances CAF::core)
