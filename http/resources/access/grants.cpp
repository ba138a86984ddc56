#include "http/resources/resources.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/projects.hpp"

/// /1.0/access: lists, changes and explains grants.
namespace muster::http {

namespace {

bool is_certificate_subject(std::string_view text) { return text.starts_with("certificate:"); }

/// Turns a subject as clients write it into the name of its grant.
result<std::string> resolve_subject(const state_view& s, const std::string& text) {
  constexpr std::size_t name_bytes_max = 255;
  constexpr std::size_t fingerprint_digits_min = 12;
  const auto name = text.substr(text.find(':') + 1);
  if (!(is_certificate_subject(text) || text.starts_with("user:") || text.starts_with("group:")) ||
      name.empty() || name.size() > name_bytes_max || !text_rules::is_line(name) ||
      name.starts_with(' ') || name.ends_with(' '))
    return fail(errc::bad_request,
                "Invalid subject: write user:NAME, group:NAME or certificate:NAME, with a name of "
                "1 to 255 bytes");
  if (!is_certificate_subject(text)) return text;
  auto found = s.all<certificate>();
  std::erase_if(found, [&](const certificate& c) {
    return c.type != "client" ||
           (c.name != name && !(name.size() >= fingerprint_digits_min &&
                                c.fingerprint.starts_with(text_rules::lower(name))));
  });
  if (found.empty())
    return fail(errc::not_found, "Client certificate " + in_quotes(name) +
                                     " not found: see incus config trust list");
  if (found.size() > 1)
    return fail(errc::bad_request,
                "Several certificates match " + in_quotes(name) + ": use the fingerprint");
  return state::certificate_subject(found.front().head.id);
}

/// Writes one row for each scope of the subject that `shows` accepts.
void write_role_rows(json_writer& w, const state_view& s, const std::string& subject,
                     const std::function<bool(const std::string&)>& shows) {
  const auto client = state::certificate_of_subject(s, subject);
  const auto id = s.find(table::access_grant, {}, subject);
  if (!client && !id) return;
  const auto roles =
      client ? state::roles_of_certificate(s, *client) : state::roles_of_grants(s, {*id});
  auto scopes = roles.in_projects;
  if (scopes.empty() || roles.in_cluster != access_role::none) scopes[""] = roles.in_cluster;
  for (const auto& [project, role] : scopes) {
    if (!shows(project)) continue;
    w.begin_object()
        .field("subject", state::public_subject(s, subject))
        .field("name", client ? client->name : "");
    w.field("project", project)
        .field("role", state::role_name(role))
        .field("source", id ? "grant" : "trust store")
        .end_object();
  }
}

response list_grants(const request& r, const state_view& s) {
  std::set<std::string> subjects;
  for (const auto& grant : s.all<access_grant>()) subjects.insert(grant.name);
  for (const auto& c : s.all<certificate>())
    if (c.type == "client") subjects.insert(state::certificate_subject(c.head.id));
  json_writer w;
  w.begin_object().key("grants").begin_array();
  for (const auto& subject : subjects)
    write_role_rows(w, s, subject,
                    [&](const std::string& project) { return r.principal->sees(project); });
  return sync(w.end_array().end_object().take());
}

response show_rights(const state_view& s, const std::vector<std::string>& subjects,
                     const state::role_set& roles) {
  json_writer w;
  w.begin_object()
      .field("cluster", state::role_name(roles.in_cluster))
      .key("projects")
      .begin_object();
  for (const auto& [project, role] : roles.in_projects)
    if (role > roles.in_cluster) w.field(project, state::role_name(role));
  w.end_object().key("grants").begin_array();
  for (const auto& subject : subjects)
    write_role_rows(w, s, subject, [](const std::string&) { return true; });
  return sync(w.end_array().end_object().take());
}

response show_own_rights(const request& r, const state_view& s) {
  const auto& who = r.principal->who;
  if (const auto client = s.row<certificate>({}, who.certificate_id))
    return show_rights(s, {state::certificate_subject(who.certificate_id)},
                       state::roles_of_certificate(s, *client));
  if (who.certificate_id) return show_rights(s, {}, {});
  if (!r.principal->roles) return show_rights(s, {}, {access_role::admin});
  std::vector<std::string> subjects;
  for (const auto id : who.grants)
    if (const auto grant = s.row<access_grant>({}, id)) subjects.push_back(grant->name);
  return show_rights(s, subjects, state::roles_of_grants(s, who.grants));
}

response explain_rights(const request& r, const state_view& s) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  auto subjects = body->list("subjects").value_or(std::vector<std::string>{});
  if (subjects.empty() ||
      (subjects.size() > 1 && std::ranges::any_of(subjects, is_certificate_subject)))
    return error(400,
                 "Invalid subjects: name either one certificate, or a user and the user's groups");
  std::vector<object_id> grants;
  for (const auto& text : subjects) {
    const auto subject = resolve_subject(s, text);
    if (!subject) return error(subject.error());
    if (const auto client = state::certificate_of_subject(s, *subject))
      return show_rights(s, {*subject}, state::roles_of_certificate(s, *client));
    if (const auto id = s.find(table::access_grant, {}, *subject)) grants.push_back(*id);
  }
  return show_rights(s, subjects, state::roles_of_grants(s, grants));
}

api::change change_role(const request& r, const state_view& s) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto text = body->text("subject");
  const auto project = body->maybe_text("project");
  const auto role = named_in<access_role>(state::role_names, body->text("role"));
  if (auto good = body->good(); !good) return error(good.error());
  if (!role)
    return error(400, "Invalid role: use viewer, user, operator or admin, or none to revoke");
  if (!project)
    return error(400,
                 "The field \"project\" is missing: name a project, or leave the field empty for "
                 "the whole cluster");
  // A first grant takes all other rights away from a certificate.
  if ((project->empty() || is_certificate_subject(text)) && !r.principal->sees(every_project))
    return error(403,
                 "not authorized: only an admin of the whole cluster manages the grants of "
                 "certificates and the grants for the whole cluster");
  if (!r.principal->sees(*project))
    return error(
        403, "not authorized: the request needs the role admin in project " + in_quotes(*project));
  const auto scope =
      project->empty() ? std::optional(object_id{}) : s.find(table::project, {}, *project);
  if (!scope) return error(404, "Project " + in_quotes(*project) + " not found");
  const auto subject = resolve_subject(s, text);
  if (!subject) return error(subject.error());
  return {set_role{*subject, {scope->value}, *role}, empty_sync()};
}

api::change reset_grant(const request& r, const state_view& s) {
  const auto subject = resolve_subject(s, r.parameter("subject"));
  if (!subject) return error(subject.error());
  const auto grant = s.by_name<access_grant>({}, *subject);
  if (!grant) return error(404, r.parameter("subject") + " has no grant: see muster access list");
  return {erase_object{key_of(*grant), grant->head.modified}, empty_sync()};
}

}  // namespace

void add_grant_routes(router& routes, api& a) {
  const auto reading = [&a](response (*show)(const request&, const state_view&)) {
    return a.reading(
        [show](const request& r, const captures&, const state_view& s) { return show(r, s); });
  };
  routes.add("GET", "/1.0/access", reading(show_own_rights));
  routes.add("GET", "/1.0/access/grants", reading(list_grants));
  routes.add("POST", "/1.0/access/explain", reading(explain_rights));
  routes.add("POST", "/1.0/access/grants", [&a](const request& r, const captures&) {
    return a.change_everywhere(r, change_role);
  });
  routes.add("DELETE", "/1.0/access/grants", [&a](const request& r, const captures&) {
    return a.change_everywhere(r, reset_grant);
  });
}

}  // namespace muster::http
