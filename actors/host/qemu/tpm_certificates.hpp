#pragma once
#include "actors/host/qemu/hardware.hpp"

/// Signs the endorsement keys of new TPMs with the CA in `instances.tpm.*`.
namespace muster::instances::vms {

/// Creates the state of the VM's TPM with certificates. Does nothing if the TPM has a state, or if
/// the server has no CA.
status certify_new_tpm(const container& c, const string_map& server_config);

}  // namespace muster::instances::vms
