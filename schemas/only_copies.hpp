#pragma once
#include "schemas/state_view.hpp"

#include <set>

namespace muster {

/// Names the instances, volumes, backups and images of which no copy is left without the disks of
/// these members. A member that is offline counts as having no copy.
std::vector<std::string> only_copies_on(const state_view& s, const std::set<member_id>& members);
/// Joins the names with commas, and abbreviates a long list.
std::string listed_names(const std::vector<std::string>& names);

}  // namespace muster
