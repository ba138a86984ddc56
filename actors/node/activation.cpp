#include "actors/node/activation.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"

#include <algorithm>

namespace muster::node {

std::string reason_to_run(const state_view& s, member_id self) {
  constexpr const char* schedule = "snapshots.schedule";
  bool has_scheduled = false;
  for (const auto& i : s.referring<instance>(by_id(table::member, self))) {
    const auto config = expand(s, i).config;
    const bool was_wanted = i.wanted != power::stopped;
    if (units::flag(value_in(config, "boot.autostart")).value_or(was_wanted))
      return "auto-started instances";
    has_scheduled = has_scheduled || !value_in(config, schedule).empty();
  }
  if (has_scheduled) return "scheduled instance snapshots";
  const auto volumes = s.referring<volume>(by_id(table::member, self));
  const bool has_volumes = std::any_of(volumes.begin(), volumes.end(), [&](const volume& v) {
    return !value_in(v.config, schedule).empty();
  });
  return has_volumes ? "scheduled volume snapshots" : "";
}

}  // namespace muster::node
