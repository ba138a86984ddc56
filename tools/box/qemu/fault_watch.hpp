#pragma once
#include "schemas/json/json_reader.hpp"
#include "storage/instances/vm_faults.hpp"

#include <map>
#include <string>

namespace muster::instances::vms {

/// The part of a VM's monitor that derives the VM's faults from QEMU's messages, and records them.
class fault_watch {
public:
  /// @param run the VM's run directory
  /// @param events the QMP connection on which the monitor receives events
  fault_watch(std::string run, int events) : run_(std::move(run)), events_(events) {}

  /// Handles an event or a reply of QEMU.
  void on_message(const json_object& message);
  /// Asks QEMU about the VM, and repeats failed writes. Call it every second once the VM has begun.
  void poll();
  void set(vm_fault which, bool is_present);

private:
  void ask(const char* command);
  void check_helpers(const json_object& reply);
  void record();

  const std::string run_;
  const int events_;
  std::map<vm_fault, bool> unrecorded_;
  unsigned polls_ = 0;
  unsigned awaited_replies_ = 0;
};

}  // namespace muster::instances::vms
