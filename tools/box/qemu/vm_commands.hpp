#pragma once
#include "schemas/box/requests.hpp"

/// The commands on a VM's files. The caller holds the instance's lock.
namespace muster::instances::vms {

/// Creates the VM's files from its image. A VM without an image gets an empty disk.
status make_first_tree(const virtual_machine& c);
status copy_vm_tree(const box::copy_root& request);
/// Prepares the files that are sent before a live move: the VM's directory with an empty disk, the
/// hardware description and the CD-ROMs.
status prepare_live_move_files(const box::prepare_live_move& request);
status publish_vm(const box::publish& request);
/// Cleans up a VM before its files are discarded.
status clean_up_before_removal(const virtual_machine& c);

}  // namespace muster::instances::vms
