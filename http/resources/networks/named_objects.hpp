#pragma once
#include "actors/state/lifecycle.hpp"
#include "actors/workflows/networks/applied_changes.hpp"
#include "http/resources/resources.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"

/// Generic routes for the named network objects: ACLs, address sets, forwards, load balancers,
/// zones and zone records. Each has a description, a configuration, and fields that a PATCH
/// replaces.
namespace muster::http {

/// The scope of the records that a request refers to: a project, a network or a zone.
struct object_scope {
  project_id within;
  project_id home{};  ///< the project of the network or zone, if the scope is not itself a project
};

template <class Row>
struct object_kind {
  const char* title;         ///< the kind's name in error messages, such as "Network ACL"
  const char* key = "name";  ///< JSON field that holds the name
  const char* path_parameter = "name";  ///< path parameter that holds the name
  result<object_scope> (*scope)(const state_view&, const request&);
  /// `write` serializes and `read` parses the user-writable fields that are specific to this kind.
  void (*write)(json_writer&, const Row&) = [](json_writer&, const Row&) {};
  /// If `keeps_omitted` is set, `read` changes only the fields that the body contains.
  void (*read)(const json_object&, Row&, bool keeps_omitted) = [](const json_object&, Row&, bool) {
  };
  /// Returns the part of the configuration that the caller may see.
  string_map (*shown_config)(const state_view&, const Row&, const caller&) =
      [](const state_view&, const Row& row, const caller&) { return row.config; };
  /// Writes the read-only fields.
  void (*write_more)(json_writer&, const state_view&, const Row&, const caller&) =
      [](json_writer&, const state_view&, const Row&, const caller&) {};
  /// Fills in the defaults of a new object.
  status (*apply_defaults)(api&, const request&, const state_view&, Row&) =
      [](api&, const request&, const state_view&, Row&) { return ok(); };
};

/// Returns the scope of the project that holds the request's objects: the requested project, or the
/// default project if the requested project does not have `feature` enabled.
inline result<object_scope> scope_in_project(const state_view& s, const request& r,
                                             std::string_view feature) {
  const auto where = api::project_of(s, r, feature);
  return where ? result<object_scope>(object_scope{where})
               : fail(errc::not_found, "Project not found");
}

/// Returns the scope of the forwards, load balancers and peers of the network that the request
/// names. Restricted clients reach this code only for projects with their own networks. Such
/// projects may also use the shared networks, but must not see the forwards of those networks.
inline result<object_scope> scope_of_network(const state_view& s, const request& r) {
  const auto n = find_network(s, api::project_of(s, r, ""), r.found.at("name"));
  const auto may = api::access_of(r);
  const bool is_restricted = may != access::full && may != access::member &&
                             !(r.method == "GET" && r.principal->sees(every_project));
  if (!n || (is_restricted && !n->head.project)) return fail(errc::not_found, "Network not found");
  if (is_restricted && !supports(s, feature::tenant_networking))
    return fail(
        errc::forbidden,
        "Restricted clients can use forwards and load balancers once all members are upgraded");
  return object_scope{{n->head.id.value}, n->head.project};
}

template <class Row>
constexpr bool has_listen_address =
    Row::where == table::network_forward || Row::where == table::load_balancer;

/// Returns what a change of `row` has to wait for: the networks of its own project, and also the
/// DNS zones if `row` is a zone or a zone record.
template <class Row>
networks::reconcile_scope scope_of_change(const Row& row) {
  const bool is_of_zones = Row::where == table::network_zone || Row::where == table::zone_record;
  if (Row::where == table::network_peer) return {};  // the other network may be in any project
  if constexpr (requires { row.home; })
    return networks::reconcile_scope::of(row.home, is_of_zones);
  else
    return networks::reconcile_scope::of(row.head.project, is_of_zones);
}

/// Returns a deferred response that is sent once the change is in effect on every online member.
template <class Row>
response once_applied(api& a, const Row& row, response done) {
  response answer;
  answer.later = [&a, row, done = std::move(done)](const deliver& give) {
    give([&a, row, done] {
      // Look the record up again, because a new record gets its id only when it is committed.
      const auto now = a.server().local_view()->by_name<Row>(row.head.project, row.name);
      const auto silent = workflows::wait_for_networks(a.work(), scope_of_change(row));
      const auto failed = workflows::names_that_failed(a.work(), key_of(now.value_or(row)), silent);
      return failed ? naming_missing(done, *failed) : error(failed.error());
    });
  };
  return answer;
}

namespace named_objects {

template <class Row>
std::string writable(const object_kind<Row>& k, const Row& row) {
  json_writer w;
  w.begin_object().field("description", row.description).field("config", row.config);
  k.write(w, row);
  return w.end_object().take();
}

template <class Row>
std::string whole(const object_kind<Row>& k, const state_view& s, const Row& row,
                  const caller& who) {
  json_writer w;
  w.begin_object().field(k.key, row.name).field("description", row.description);
  w.field("config", k.shown_config(s, row, who));
  k.write(w, row);
  k.write_more(w, s, row, who);
  return w.end_object().take();
}

template <class Row>
std::optional<Row> find(const object_kind<Row>& k, const state_view& s, const object_scope& at,
                        const request& r) {
  return s.by_name<Row>(at.within, r.found.at(k.path_parameter));
}

template <class Row>
response missing(const object_kind<Row>& k) {
  return error(404, std::string(k.title) + " not found");
}

template <class Row>
response list(api& a, const object_kind<Row>& k, const request& r, const state_view& s) {
  std::vector<Row> rows;
  // A list below a network or a zone belongs to one project.
  if (r.asks("all-projects") && (r.found.empty() || !a.caller_of(r).sees(api::project_asked(r)))) {
    rows = s.all<Row>();
    drop_unseen(s, a.caller_of(r), rows);
  } else {
    const auto at = k.scope(s, r);
    if (!at) return error(at.error());
    rows = s.all<Row>(at->within);
  }
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  for (const auto& row : rows) {
    urls.push_back(state::path_of(s, row));
    objects.push_back(whole(k, s, row, a.caller_of(r)));
  }
  return list_answer(r, urls, objects);
}

template <class Row>
response show(api& a, const object_kind<Row>& k, const request& r, const state_view& s) {
  const auto at = k.scope(s, r);
  if (!at) return error(at.error());
  const auto row = find(k, s, *at, r);
  if (!row) return missing(k);
  auto answer = sync(whole(k, s, *row, a.caller_of(r)));
  answer.headers["ETag"] = etag_of(writable(k, *row));
  return answer;
}

/// Applies a request body to the record. PATCH merges the configuration, and keeps the other fields
/// that the body omits. As in Incus, a PATCH of an ACL resets the omitted fields instead.
template <class Row>
status apply_fields(const object_kind<Row>& k, const json_object& body, Row& row, bool is_patch) {
  auto config = body.map("config").value_or(string_map{});
  if (is_patch) config.merge(string_map(row.config));
  std::erase_if(config, [](const auto& item) { return item.second.empty(); });
  row.config = std::move(config);
  const bool keeps_omitted = is_patch && Row::where != table::network_acl;
  if (!keeps_omitted || body.has("description")) row.description = body.text("description");
  k.read(body, row, keeps_omitted);
  return body.good();
}

template <class Row>
response create(api& a, const object_kind<Row>& k, const request& r) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  Row row;
  row.name = body->text(k.key);
  if (auto good = apply_fields(k, *body, row, false); !good) return error(good.error());
  if (row.name.empty()) return error(400, "No name provided");
  if (has_listen_address<Row>) workflows::refresh_host_reports(a.work());
  return a.changing(r, [&a, &k, row](const request& q, const state_view& s) -> api::change {
    const auto at = k.scope(s, q);
    if (!at) return error(at.error());
    auto wanted = row;
    wanted.head.project = at->within;
    if constexpr (requires { wanted.home; }) wanted.home = at->home;
    if (auto settled = k.apply_defaults(a, q, s, wanted); !settled) return error(settled.error());
    auto done = created(state::path_of(s, wanted));
    return {create_object{wanted}, once_applied(a, wanted, std::move(done))};
  });
}

template <class Row>
response change(api& a, const object_kind<Row>& k, const request& r) {
  const auto body = std::make_shared<result<json_object>>(json_object::parse(r.body));
  if (r.method != "DELETE" && !*body) return error(body->error());
  if (has_listen_address<Row> && r.method != "DELETE") workflows::refresh_host_reports(a.work());
  const auto how = [&a, &k, body](const request& q, const state_view& s) -> api::change {
    const auto at = k.scope(s, q);
    if (!at) return error(at.error());
    const auto row = find(k, s, *at, q);
    if (!row) return missing(k);
    if (auto match = check_etag(q, [&] { return writable(k, *row); }); !match)
      return error(match.error());
    const auto then = [&](response done) { return once_applied(a, *row, std::move(done)); };
    const auto seen = row->head.modified;
    if (q.method == "DELETE") return {erase_object{key_of(*row), seen}, then(empty_sync())};
    if (q.method == "POST") {
      auto next = *row;
      next.name = (*body)->text("name");
      if (next.name.empty()) return error(400, "No name provided");
      return {rename_object{key_of(*row), next.name}, created(state::path_of(s, next))};
    }
    auto next = *row;
    if (auto good = apply_fields(k, **body, next, q.method == "PATCH"); !good)
      return error(good.error());
    return {replace_object{std::move(next), seen}, then(empty_sync())};
  };
  return a.changing(r, how, r.method != "POST");
}

}  // namespace named_objects

/// Adds the routes for one kind of object: GET and POST for the collection, and GET, PUT, PATCH and
/// DELETE for each object, plus POST if objects can be renamed.
/// @param k must outlive the router
template <class Row>
void add_named_objects(router& routes, api& a, const object_kind<Row>& k, const std::string& path,
                       bool can_be_renamed = true) {
  routes.add("GET", path,
             a.reading([&a, &k](const request& r, const captures&, const state_view& s) {
               return named_objects::list(a, k, r, s);
             }));
  routes.add("POST", path, [&a, &k](const request& r, const captures&) {
    return named_objects::create(a, k, r);
  });
  const auto one = path + "/{" + k.path_parameter + "}";
  routes.add("GET", one,
             a.reading([&a, &k](const request& r, const captures&, const state_view& s) {
               return named_objects::show(a, k, r, s);
             }));
  for (const char* method : {"PUT", "PATCH", "DELETE", "POST"})
    if (can_be_renamed || std::string_view(method) != "POST")
      routes.add(method, one, [&a, &k](const request& r, const captures&) {
        return named_objects::change(a, k, r);
      });
}

}  // namespace muster::http
