#include "actors/state/restrictions/redaction.hpp"

#include "actors/state/restrictions/principal.hpp"
#include "schemas/projects.hpp"

namespace muster::state {

status redacted_for(const state_view& s, const requestor& who, project_id of, status refused) {
  if (refused || sees_project(s, who, project_name(s, of))) return refused;
  return fail(refused.error().code,
              "Another project has instances with this profile, and does not allow the change");
}

}  // namespace muster::state
