#include "actors/scheduler/architecture_rules.hpp"

#include "schemas/basic/architectures.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>

namespace muster::scheduler {

status check_architecture(const instance& i, const member& on) {
  const auto host = "Cluster member " + in_quotes(on.name) + " (" + on.architecture + ")";
  if (is_machine(i) && on.architecture != architectures::of_virtual_machines)
    return fail(errc::bad_request, host + " cannot run the virtual machine " + in_quotes(i.name) +
                                       ": virtual machines run on x86_64 only");
  if (architectures::can_run(on.architecture, i.architecture)) return ok();
  return fail(errc::bad_request, host + " cannot run the instance " + in_quotes(i.name) +
                                     " with architecture " + i.architecture +
                                     ": choose a member of that architecture with --target");
}

status check_architecture_of_owner(const state_view& s, const instance& i) {
  const auto owner = s.row<member>({}, {i.owner.value});
  if (!owner) return fail(errc::not_found, "Cluster member not found");
  return check_architecture(i, *owner);
}

bool has_other_suitable_member(const state_view& s, const instance& i) {
  return std::ranges::any_of(hosting_members(s), [&](const member& m) {
    return m.id() != i.owner && check_architecture(i, m).ok();
  });
}

std::vector<std::string> image_architectures(const std::vector<member>& ranked,
                                             const std::optional<member>& target,
                                             const std::string& configured) {
  const auto fits_target = [&](const std::string& name) {
    return !target || architectures::can_run(target->architecture, name);
  };
  if (!configured.empty() && fits_target(configured)) return {configured};
  std::vector<std::string> all;
  if (target) all.push_back(target->architecture);
  for (const auto& m : ranked)
    if (fits_target(m.architecture) && std::ranges::find(all, m.architecture) == all.end())
      all.push_back(m.architecture);
  return all;
}

}  // namespace muster::scheduler
