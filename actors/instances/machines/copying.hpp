#pragma once
#include "actors/instances/machines/qmp.hpp"

/// Copies of a machine while it runs: of its disk, and of its memory. Whoever calls holds the
/// instance's lock.
namespace muster::instances::machines {

/// Names that QEMU knows: the root disk, and what it is copied to.
constexpr const char* root_node = "root";
constexpr const char* copy_node = "copy";

/// Asked while it gets on; a failure ends it.
using progress = std::function<status()>;

/// From the return on, the node `copy_node` has all that the root disk has.
status begin_mirror(qmp& to, const progress& goes_on);
/// The copy stays as it is at this moment, and is let go.
status end_mirror(qmp& to);
/// Sends its memory to a socket, and ends the mirror when the guest has stopped. It does not go on
/// by itself once this has succeeded.
status send_memory(qmp& to, int socket, const progress& goes_on);
/// Both ends need the same.
status agree_on_moves(qmp& with);
/// Whatever was being copied is given up.
void drop_copies(qmp& of);
/// The same, and the machine of that directory runs again.
status go_on(const std::string& directory);

}  // namespace muster::instances::machines
