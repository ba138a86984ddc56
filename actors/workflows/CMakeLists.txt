muster_core(muster_rollout_core SOURCES revisions/rollout_core.cpp)
muster_core(muster_failover_core SOURCES failover/start_obstacles.cpp failover/verdict.cpp LINKS muster_scheduler_core muster_fence_core muster_instances_core)

muster_sources(sources .)
muster_library(muster_workflows SOURCES ${sources}
  LINKS muster_failover_core muster_rollout_core muster_replicas muster_images muster_networks muster_scheduler muster_fence muster_websocket)
