#include "actors/state/restrictions/redaction.hpp"

#include "actors/state/restrictions/principal.hpp"
#include "schemas/projects.hpp"

namespace muster::state {

status redacted_for(const state_view& s, const requestor& who, project_id of, status refused) {
  if (refused || sees_project(s, who, project_name(s, of))) return refused;
  return fail(refused.error().code,
              "The profile is also used by instances of another project, whose limits or "
              "restrictions do not allow this change");
}

}  // namespace muster::state
