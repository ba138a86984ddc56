#include "actors/state/spreads/warning_scope.hpp"

#include "schemas/features.hpp"
#include "schemas/projects.hpp"

namespace muster::state {

std::string project_of_subject(const state_view& s, row_key about) {
  if (const auto row = s.get(about); row && parent_of(*row).id) about = parent_of(*row);
  if (about.where == table::project && about.id && supports(s, feature::unpacked_images))
    return project_name(s, {about.id.value});
  if (about.where == table::network && !about.project) return std::string(default_project);
  return project_name(s, about.project);
}

}  // namespace muster::state
