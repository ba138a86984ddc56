#include "http/resources/instances/requests.hpp"

#include "actors/node/join_token.hpp"
#include "actors/node/node.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"

namespace muster::http {

result<std::uint64_t> expiry_in(const json_object& body, const std::string& span) {
  if (const auto sent = body.maybe_text("expires_at")) {
    if (sent->empty()) return std::uint64_t{0};
    const auto ms = node::ms_of_rfc3339(*sent);
    if (!ms) return fail(errc::bad_request, "Invalid date \"" + *sent + "\" in expires_at");
    return *ms;
  }
  if (span.empty()) return std::uint64_t{0};
  const auto now = wall_ms();
  const auto end = units::span_end_ms(span, now);
  if (!end) return fail(errc::bad_request, "Invalid expiry expression \"" + span + "\"");
  return *end == now ? 0 : *end;
}

response at_owner(api& a, const request& r, const char* no_instance, const owner_handler& then) {
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
  if (!i) return error(404, no_instance);
  if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  return then(s, *i);
}

response begin_instance_operation(api& a, const state_view& s, const instance& i,
                                  const char* description, const char* kind, std::string url,
                                  std::function<status()> work) {
  return a.start_operation(
      workflows::instance_operation(a.work(), s, i, description, kind, std::move(url)),
      [work = std::move(work)](node::operations::handle&) { return work(); });
}

result<project_id> visible_project(api& a, const request& r, const state_view& s,
                                   const std::string& name) {
  if (!a.caller_of(r).sees(name))
    return fail(errc::forbidden,
                "not authorized" +
                    (r.principal->roles
                         ? ": the request needs the role operator in project \"" + name + "\""
                         : ""));
  const auto id = s.find(table::project, {}, name);
  if (!id) return fail(errc::not_found, "Project not found");
  return project_id{id->value};
}

bool is_in_view(const request& r, const instance& i) {
  const auto type = r.view.empty() ? r.parameter("instance-type") : r.view;
  return type.empty() || type == "any" || type.starts_with(i.type);
}

std::optional<instance> find_instance(const state_view& s, const request& r,
                                      const std::string& name) {
  auto i = s.by_name<instance>(api::project_of(s, r, ""), name);
  return i && is_in_view(r, *i) ? i : std::nullopt;
}

std::optional<response> forward_to_leader(api& a, const request& r) {
  const auto running = a.server().now();
  if (!running || a.is_of_member(r)) return std::nullopt;
  const auto leader = a.local_member((*running)->board().raft.leader);
  if (!leader || leader->id() == a.server().self()) return std::nullopt;
  return a.forward(r, *leader);
}

}  // namespace muster::http
