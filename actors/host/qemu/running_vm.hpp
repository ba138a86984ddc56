#pragma once
#include "actors/host/qemu/hardware.hpp"
#include "storage/instances/vm_files.hpp"

/// Inspects the VMs that run on this host or are arriving by a live migration.
namespace muster::instances::vms {

/// A file in the run directory of a VM that is arriving by live migration. It identifies the VM's
/// QEMU process and its disk file.
constexpr const char* waiting_name = "/waiting";
constexpr const char* whole_name = "/whole";
/// A file in the run directory that lists the proxy devices whose NAT rules are applied.
constexpr const char* forwards_name = "/forwards";

struct incoming_vm {
  process_mark qemu;
  std::string disk;
};

std::optional<incoming_vm> find_incoming_vm(const std::string& directory);
/// Returns the content of the file `forwards_name` once all proxy devices of `c` are applied.
std::string forwards_of(const container& c);
/// Kills a process of a VM and waits for it to exit.
status kill_process(const process_mark& one);

/// Returns the VM's QEMU process, if it is running.
std::optional<process_mark> qemu_of(const container& c);
/// Returns the QEMU id of the block node or tap. The device's id adds the prefix "dev-".
std::string backend_id_of(const std::string& name, const vm_device& one);
/// Returns whether the NAT rules of all configured proxy devices are applied.
bool has_forwards(const container& c);
/// Returns whether the running VM has all settings that can change while it runs.
bool is_configuration_applied(const container& c);

/// Returns the block nodes that a live move mirrors.
std::vector<std::string> writable_nodes(const hardware& of);
/// Returns a map from old to new UUID for the volumes and volume snapshots that move with an
/// incoming VM.
string_map moved_volumes_in(const std::string& dir);
/// Returns a socket that receives an incoming VM's disks (by NBD) or its memory.
result<int> incoming_socket(const std::string& directory, bool for_memory);
/// Succeeds if the incoming VM has arrived completely, so that a start would resume it.
status confirm_incoming(const std::string& directory);
/// Kills the QEMU process in this directory that is waiting for an incoming live migration, or to
/// be resumed after one. The VM's files are kept.
void kill_incoming(const std::string& directory);
/// Ends a live move to this member that will not be completed: kills the waiting QEMU process and
/// removes its cgroups.
void abandon_incoming(const std::string& data_dir, object_id id);
/// Returns the hardware of a VM that runs on this member.
std::optional<hardware> running_hardware(const container& c);
/// Returns `pending_changes` of a VM that runs on this member.
string_map pending_changes_of(const container& c);
/// Returns whether the VM runs and has the volume in that directory open for writing.
bool writes_to(const container& c, const std::string& volume);
/// Returns whether the VM runs and has the volume in that directory open.
bool has_open(const container& c, const std::string& volume);

}  // namespace muster::instances::vms
