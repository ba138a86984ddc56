muster_library(muster_sysfs SOURCES tree.cpp device_survey.cpp LINKS muster_files)
muster_library(muster_host SOURCES net_interfaces.cpp background.cpp bridge_state.cpp machine.cpp personalities.cpp link_settings.cpp devices.cpp LINKS muster_storage muster_sysfs)

muster_sources(sources process)
muster_library(muster_process SOURCES ${sources} LINKS muster_box_requests muster_files)

muster_sources(sources scriptlet)
muster_library(muster_scriptlet_helper SOURCES ${sources} LINKS muster_process)

muster_sources(sources net)
muster_library(muster_host_net SOURCES ${sources} LINKS muster_process muster_files PkgConfig::MNL)

muster_library(muster_sftp SOURCES sftp/packets.cpp sftp/server.cpp sftp/staged_file.cpp LINKS muster_files)

muster_sources(sources volume_drivers)
muster_library(muster_volume_drivers SOURCES ${sources} LINKS muster_process muster_files muster_json)

# The code for instances that both musterd and muster-box use.
muster_core(muster_host_instances_core
  SOURCES limits/limits_core.cpp limits/cpu_assignment.cpp limits/lxc_lines.cpp limits/rates.cpp limits/id_ranges.cpp
          limits/limit_text.cpp limits/disk_bursts.cpp
          instance_devices/proxy_address.cpp instance_devices/nic_filter.cpp qemu/drives.cpp qemu/hardware.cpp qemu/changes.cpp
          qemu/command_line.cpp qemu/cpu_baseline.cpp)
muster_sources(sources instance_devices limits qemu)
muster_library(muster_host_instances SOURCES ${sources} LINKS muster_host_instances_core muster_host_net muster_instance_files muster_volume_drivers muster_json muster_sysfs
  muster_scriptlet_helper PkgConfig::SECCOMP)
