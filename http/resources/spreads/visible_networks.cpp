#include "http/resources/spreads/visible_networks.hpp"

#include "actors/state/restrictions/restrictions.hpp"

#include <algorithm>

namespace muster::http {

bool sees_network(const state_view& s, const request& r, const caller& who, const std::string& name,
                  bool is_managed) {
  if (r.asks("all-projects")) {
    const auto all = s.all<project>();
    return std::any_of(all.begin(), all.end(), [&](const project& p) {
      return who.sees(p.name) && state::sees_network(p, name, is_managed);
    });
  }
  const auto in = s.row<project>({}, {api::project_of(s, r, "").value});
  return !in || state::sees_network(*in, name, is_managed);
}

}  // namespace muster::http
