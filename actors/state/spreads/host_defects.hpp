#pragma once
#include "schemas/problems/warning_types.hpp"
#include "schemas/state_view.hpp"

namespace muster::state {

/// Returns the defect that the member has reported, if it prevents the instance's start; otherwise
/// an empty text. A defect that affects only containers has a lower severity.
inline std::string reported_host_defect(const state_view& s, const instance& i, const member& on) {
  for (const auto& w : s.referring<warning>(by_subject(key_of(on))))
    if (w.type == warning_type::host_defective && w.status != warning_status::resolved &&
        (w.weight == severity::high || !is_machine(i)))
      return w.message;
  return {};
}

}  // namespace muster::state
