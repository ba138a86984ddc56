#include "actors/node/node.hpp"
#include "http/resources/resources.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <malloc.h>

/// The routes that Incus's developer tools use.
namespace muster::http {

namespace {

/// Incus's numbers for the warning types that this server knows.
constexpr std::pair<int, std::string_view> warning_types[]{{0, warning_type::other},
                                                           {13, warning_type::clock_skew},
                                                           {20, warning_type::network_unavailable},
                                                           {21, warning_type::member_down},
                                                           {22, warning_type::start_failed},
                                                           {24, warning_type::pool_unavailable},
                                                           {25, warning_type::certificate_missed}};

/// Incus's numbers for the entity types of warnings.
constexpr std::pair<int, table> entity_types[]{
    {0, table::instance},    {1, table::image},    {2, table::profile}, {3, table::project},
    {4, table::certificate}, {5, table::instance}, {8, table::network}, {12, table::storage_pool}};

template <class Rows>
auto value_of(const Rows& rows, std::int64_t number) {
  const auto at = std::find_if(std::begin(rows), std::end(rows),
                               [&](const auto& row) { return row.first == number; });
  return at == std::end(rows) ? std::nullopt : std::optional(at->second);
}

result<row_key> read_about(const state_view& s, const json_object& body) {
  row_key about;
  if (const auto name = body.text("project"); !name.empty()) {
    const auto in = s.find(table::project, {}, name);
    if (!in) return fail(errc::not_found, "Project not found");
    about.project = {in->value};
  }
  if (!body.has("entity_type_code")) return about;
  const auto where = value_of(entity_types, body.number("entity_type_code"));
  const auto id = object_id{static_cast<std::uint64_t>(body.number("entity_id"))};
  if (!where) return fail(errc::bad_request, "Unknown entity type");
  const bool is_global = s.get({*where, {}, id}) != nullptr;
  const auto in = s.find(table::project, {}, body.text("project", default_project));
  about = {*where, is_global ? project_id{} : project_id{in ? in->value : 0}, id};
  if (!s.get(about)) return fail(errc::not_found, "there is no such object");
  return about;
}

response raise(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto type = value_of(warning_types, body->number("type_code", -1));
  if (!type) return error(400, "Unknown type of warnings");
  const auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto about = read_about(*state->state, *body);
  if (!about) return error(about.error());
  if (auto good = body->good(); !good) return error(good.error());
  const auto done = a.submit(
      r, raise_warning{std::string(*type), {}, *about, body->text("message"), severity::low});
  return done ? empty_sync() : error(done.error());
}

}  // namespace

void add_debug_routes(router& routes, api& a) {
  routes.add("POST", "/internal/debug/warnings",
             [&a](const request& r, const captures&) { return raise(a, r); });
  routes.add("GET", "/internal/debug/gc", [](const request&, const captures&) {
    ::malloc_trim(0);  // returns free memory to the system
    return empty_sync();
  });
}

}  // namespace muster::http
