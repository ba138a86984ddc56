#include "actors/host/volume_drivers/driver_table.hpp"
#include "tools/box/commands.hpp"

/// muster-box does all mounts, forks and calls of liblxc for musterd, in one process for each
/// command. It links few libraries, because a copy of the process stays beside each container.
int main(int argc, char** argv) {
  muster::storage::registered_volume_drivers = muster::host::volume_drivers();
  return muster::box::main(argc, argv, muster::box::execute);
}
