#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/state_view.hpp"

namespace muster::workflows {

/// Checks that all members run a release that supports VMs.
/// @errors errc::unavailable
inline status check_all_support_vms(const state_view& s) {
  if (s.only<cluster>().value_or(cluster{}).level >= levels::fifth) return ok();
  return fail(errc::unavailable,
              "virtual machines need a newer version on all members: finish the upgrade");
}

}  // namespace muster::workflows
