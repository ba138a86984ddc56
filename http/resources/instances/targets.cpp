#include "http/resources/instances/targets.hpp"

namespace muster::http {

workflows::placement_options requested_placement(const api& a, const request& r) {
  workflows::placement_options options;
  options.target = r.parameter("target");
  options.is_dry_run = r.parameter("explain") == "1";
  options.source = json_at(r.body, "source").value_or("{}");
  options.start = json_at(r.body, "start") == "true";
  if (const auto why = r.parameter("placement"); !why.empty() && a.is_of_member(r))
    options.made = {r.parameter("group"), why};
  return options;
}

void forward_choice(request& r, const instance& what, const member& to) {
  r.target = r.path + "?project=" + percent_encode(api::project_asked(r)) +
             "&target=" + percent_encode(to.name) +
             "&group=" + percent_encode(value_in(what.config, workflows::group_key)) +
             "&placement=" + percent_encode(value_in(what.config, workflows::choice_key));
}

std::optional<response> forward_to_leader(api& a, const request& r) {
  const auto running = a.server().now();
  if (!running || a.is_of_member(r)) return std::nullopt;
  const auto leader = a.local_member((*running)->board().raft.leader);
  if (!leader || leader->id() == a.server().self()) return std::nullopt;
  return a.forward(r, *leader);
}

}  // namespace muster::http
