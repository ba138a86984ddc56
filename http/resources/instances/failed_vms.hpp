#pragma once
#include "actors/state/spreads/warnings.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::http {

/// Returns whether the owner reports that a VM does not work although its QEMU process runs.
inline bool has_vm_fault(const state_view& s, const instance& row) {
  return is_machine(row) && row.status == instance_status::running &&
         (state::is_raised(s, warning_type::vm_failed, row.owner, key_of(row)) ||
          state::is_raised(s, warning_type::vm_waits_for_space, row.owner, key_of(row)));
}

}  // namespace muster::http
