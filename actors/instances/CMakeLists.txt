muster_core(muster_instances_core SOURCES instances_core.cpp limits/limits_core.cpp limits/cpu_assignment.cpp limits/lxc_lines.cpp limits/rates.cpp ids/shared_ids.cpp ids/id_ranges.cpp boot/boot_order.cpp devices/proxy_address.cpp devices/nic_filter.cpp replicas/replicas_core.cpp trees/snapshot_names.cpp trees/schedule.cpp templates/template_text.cpp vms/hardware.cpp vms/changes.cpp)

muster_library(muster_process SOURCES box/process.cpp box/fork_server.cpp LINKS muster_records)

# Files and processes of containers, without liblxc.
muster_library(muster_container_files
  SOURCES container.cpp devices/device_changes.cpp devices/host_side/host_interface.cpp devices/host_side/interfaces.cpp devices/reservations.cpp devices/vlans.cpp limits/disk_size.cpp container_files.cpp trash.cpp replicas/replica_store.cpp running.cpp limits/cgroups.cpp
  LINKS muster_process muster_host_net muster_instances_core muster_files)

# SFTP, whoever speaks it.
muster_library(muster_sftp SOURCES files/packets.cpp files/server.cpp LINKS muster_files)

# What happens to containers, in processes of muster-box.
muster_library(muster_box_verbs
  SOURCES ids/user_ids.cpp lxc/mounts.cpp lxc/lxcfs.cpp lxc/lxc_config.cpp box/container_attach.cpp box/container_helper.cpp devices/disks.cpp devices/host_side/borrowed_interface.cpp devices/nics.cpp devices/device_rules.cpp devices/routed_nics.cpp lxc/hooks.cpp devices/proxies.cpp devices/fit.cpp
          trees/copy_tree.cpp trees/pack.cpp travel/parcel.cpp travel/foreign.cpp travel/folder_verbs.cpp files/file_server.cpp files/image_texts.cpp templates/template_files.cpp
          applications/application_start.cpp applications/image_volumes.cpp applications/registry_commands.cpp applications/shared_files.cpp box/external_program.cpp box/sandbox.cpp replicas/replica_copy.cpp trees/restic_command.cpp trees/sparse_writes.cpp
          travel/refreshing.cpp replicas/btrfs_sync.cpp replicas/sync_steps.cpp replicas/mirror_sending.cpp replicas/mirror_receiving.cpp replicas/mirror_promotion.cpp replicas/pauses.cpp
          vms/vm_files.cpp vms/hardware_file.cpp vms/qmp.cpp vms/qemu.cpp vms/launch.cpp vms/monitor.cpp vms/qemu_migration.cpp vms/agent_calls.cpp
          vms/cdroms.cpp vms/taps.cpp vms/hotplug.cpp vms/reconfiguration.cpp vms/disk_copies.cpp vms/kvm_probe.cpp vms/disk_files.cpp vms/lifecycle.cpp vms/vm_commands.cpp vms/agent/channels.cpp vms/agent/messages.cpp
  LINKS muster_json muster_differences muster_sftp muster_container_files muster_image_files PkgConfig::LXC)

muster_library(muster_instances
  SOURCES lxc/container_watch.cpp box/cgroup_migration.cpp lxc/lxc_driver.cpp lxc/driver_pools.cpp exec.cpp instance_kinds.cpp vms/vm_driver.cpp vms/open_volumes.cpp vms/vm_warnings.cpp vms/disk_snapshots.cpp trees/upkeep.cpp trees/shown_names.cpp trees/keeping.cpp travel/carrying.cpp travel/settling.cpp travel/remaking.cpp
          applications/addresses.cpp applications/program_exit.cpp applications/output_log.cpp applications/probes.cpp scheduling/order_scheduling.cpp worker.cpp instances_actor.cpp boot/boot_intent.cpp boot/exit_causes.cpp boot/priorities.cpp container_of.cpp devices/hotplug_watch.cpp limits/holding.cpp limits/size_warning.cpp lost/lost.cpp lost/record_files.cpp order_log.cpp volumes/volume_maintenance.cpp
  LINKS muster_box_verbs muster_state_core muster_volumes muster_codec CAF::core)
