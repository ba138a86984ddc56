#pragma once
#include "schemas/features.hpp"
#include "schemas/records.hpp"
#include "schemas/state_view.hpp"

namespace muster::workflows {

/// Records which image templates are to be applied at the instance's next start.
/// Does nothing until the cluster supports `feature::due_templates`, because members that
/// run the first release would never remove `due_templates_key`.
inline void record_due_templates(const state_view& s, instance& i, const char* trigger) {
  if (supports(s, feature::due_templates)) i.config[due_templates_key] = trigger;
}

}  // namespace muster::workflows
