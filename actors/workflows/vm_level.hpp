#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/features.hpp"
#include "schemas/state_view.hpp"

namespace muster::workflows {

/// Checks that all members run a release that supports VMs.
/// @errors errc::unavailable
inline status check_all_support_vms(const state_view& s) {
  if (supports(s, feature::virtual_machines)) return ok();
  return fail(errc::unavailable,
              "virtual machines need a newer version on all members: finish the upgrade");
}

}  // namespace muster::workflows
