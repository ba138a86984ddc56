#pragma once
#include "schemas/box/requests.hpp"

/// The commands on a container; schemas/box/requests.hpp describes them. The caller holds the
/// instance's lock.
namespace muster::instances {

status start_container(const container& c);
status stop_container(const box::stop& request);
status freeze_container(const container& c);
status unfreeze_container(const container& c);
status apply_container_devices(const container& c);
status clean_up_container(const container& c);
status publish_container(const box::publish& request, layout how);
status copy_container_root(const box::copy_root& request);
status renew_container_root(const box::renew_root& request);

// These three also serve VMs.
status remove_instance(const container& c);
status discard_outdated_files(const container& c);
status drop_trees(const box::drop_trees& request);

}  // namespace muster::instances
