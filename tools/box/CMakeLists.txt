muster_core(muster_templates_core SOURCES files/template_text.cpp)

muster_sources(sources devices files lxc oci qemu replicas)
muster_library(muster_box_commands SOURCES child_process.cpp commands.cpp guard.cpp watchdog.cpp ${sources}
  LINKS muster_templates_core muster_host_instances muster_differences muster_sftp PkgConfig::LXC PkgConfig::NBD)
muster_executable(muster-box SOURCES muster_box.cpp LINKS muster_box_commands)
