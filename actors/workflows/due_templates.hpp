#pragma once
#include "schemas/codec/levels.hpp"
#include "schemas/records.hpp"
#include "schemas/state_view.hpp"

namespace muster::workflows {

/// Records which image templates are to be applied at the instance's next start.
/// Does nothing while the cluster's format level is below `levels::second`, because members that
/// run the first release would never remove `due_templates_key`.
inline void record_due_templates(const state_view& s, instance& i, const char* trigger) {
  if (s.only<cluster>().value_or(cluster{}).level >= levels::second)
    i.config[due_templates_key] = trigger;
}

}  // namespace muster::workflows
