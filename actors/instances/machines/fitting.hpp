#pragma once
#include "actors/instances/machines/hardware.hpp"
#include "actors/instances/machines/qmp.hpp"

/// Processors, memory, disks and interfaces go into a machine the same way before it begins, where
/// it moves to, and while it runs. For the helper, which holds the instance's lock.
namespace muster::instances::machines {

struct workshop {
  const container& c;
  std::string folder;  ///< of the run
  std::string tree;    ///< where its files lie
  qmp& to;
};

/// One that waits gets all of it; its interfaces lead nowhere yet. Devices that are not required
/// and not there are noted as such. @errors errc::refused names the device
status assemble(const workshop& w, hardware& all);
/// Its interfaces become part of their networks, and connections are forwarded to it.
status connect_all(const container& c);
/// One that runs becomes what `w.c` says; `has` says what was done, also after a failure.
status refit(const workshop& w, hardware& has);
/// Whether that would change anything.
bool fits(const container& c);

}  // namespace muster::instances::machines
