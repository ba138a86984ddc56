muster_core(muster_instances_core SOURCES instances_core.cpp boot_order.cpp LINKS muster_host_instances_core muster_instance_files_core)

muster_sources(sources .)
muster_library(muster_instances SOURCES ${sources} LINKS muster_instances_core muster_pools muster_sftp muster_differences CAF::core)
