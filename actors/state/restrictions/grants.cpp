#include "actors/state/restrictions/grants.hpp"

#include "actors/state/handlers.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::state {

namespace {

constexpr std::string_view certificate_prefix = "certificate:";
constexpr std::ptrdiff_t grants_per_scope_max = 1000;

bool has_role_in(const access_grant& grant, project_id scope) {
  return std::ranges::count(grant.roles, scope, &scoped_role::scope) != 0;
}

/// A certificate keeps a grant without roles: without any grant, the certificate could have all
/// rights.
void store_role(transaction& tx, access_grant grant, project_id scope, access_role role) {
  std::erase_if(grant.roles, [&](const scoped_role& one) { return one.scope == scope; });
  if (role != access_role::none) grant.roles.push_back({scope, role});
  if (grant.roles.empty() && !grant.name.starts_with(certificate_prefix))
    tx.erase(key_of(grant));
  else
    tx.put(std::move(grant));
}

event grant_event(const state_view& s, const requestor& who, const char* action,
                  const std::string& subject) {
  event e;
  e.action = action;
  e.source = "/1.0/access/grants";
  e.context = {{"subject", public_subject(s, subject)}};
  e.who = who;
  return e;
}

}  // namespace

access_role role_set::role_in(const std::string& project) const {
  const auto own = in_projects.find(project);
  return own == in_projects.end() ? in_cluster : std::max(in_cluster, own->second);
}

std::vector<std::string> role_set::projects_with(access_role role) const {
  if (in_cluster >= role) return {every_project};
  std::vector<std::string> names;
  for (const auto& [name, own] : in_projects)
    if (own >= role) names.push_back(name);
  return names;
}

bool role_set::includes(const role_set& other) const {
  return in_cluster >= other.in_cluster &&
         std::ranges::all_of(other.in_projects,
                             [this](const auto& one) { return role_in(one.first) >= one.second; });
}

std::string certificate_subject(object_id certificate) {
  return std::string(certificate_prefix) + std::to_string(certificate.value);
}

std::optional<certificate> certificate_of_subject(const state_view& s, const std::string& subject) {
  if (!subject.starts_with(certificate_prefix)) return std::nullopt;
  return s.row<certificate>({},
                            {units::number(subject.substr(certificate_prefix.size())).value_or(0)});
}

std::string public_subject(const state_view& s, const std::string& subject) {
  const auto client = certificate_of_subject(s, subject);
  return client ? std::string(certificate_prefix) + client->fingerprint : subject;
}

std::vector<object_id> grants_of_user(const state_view& s, const std::string& user,
                                      const std::vector<std::string>& groups) {
  std::set<object_id> found;
  if (const auto id = s.find(table::access_grant, {}, "user:" + user)) found.insert(*id);
  for (const auto& group : groups)
    if (const auto id = s.find(table::access_grant, {}, "group:" + group)) found.insert(*id);
  return {found.begin(), found.end()};
}

role_set roles_of_grants(const state_view& s, const std::vector<object_id>& grants) {
  role_set all;
  for (const auto id : grants) {
    const auto grant = s.row<access_grant>({}, id).value_or(access_grant{});
    for (const auto& one : grant.roles) {
      auto& highest = one.scope ? all.in_projects[project_name(s, one.scope)] : all.in_cluster;
      highest = std::max(highest, one.role);
    }
  }
  return all;
}

std::optional<role_set> granted_roles(const state_view& s, object_id certificate) {
  const auto id = s.find(table::access_grant, {}, certificate_subject(certificate));
  return id ? std::optional(roles_of_grants(s, {*id})) : std::nullopt;
}

role_set roles_of_certificate(const state_view& s, const certificate& client) {
  if (client.type != "client") return {};
  if (auto granted = granted_roles(s, client.head.id)) return *std::move(granted);
  if (!client.restricted) return {access_role::admin};
  role_set all;
  for (const auto& name : client.projects) all.in_projects[name] = access_role::operator_role;
  all.in_projects.erase(every_project);  // the first release stored any name

  return all;
}

void erase_roles_of(transaction& tx, const object& deleted) {
  const auto id = head_of(deleted).id;
  if (std::holds_alternative<certificate>(deleted))
    if (const auto grant = tx.find(table::access_grant, {}, certificate_subject(id)))
      tx.erase({table::access_grant, {}, *grant});
  if (std::holds_alternative<project>(deleted))
    for (const auto& grant : tx.all<access_grant>())
      if (has_role_in(grant, {id.value})) store_role(tx, grant, {id.value}, access_role::none);
}

void emit_grant_reset(transaction& tx, const requestor& who, const access_grant& grant) {
  tx.emit(grant_event(tx, who, "access-reset", grant.name));
}

outcome handle(transaction& tx, const requestor& who, const set_role& b) {
  if (b.scope && !tx.row<project>({}, {b.scope.value}))
    return refuse(errc::not_found, "Project not found");
  if (b.subject.starts_with(certificate_prefix) && !certificate_of_subject(tx, b.subject))
    return refuse(errc::not_found, "Certificate not found");
  const auto project = project_name(tx, b.scope);
  const auto scope = b.scope ? "project \"" + project + "\"" : "the whole cluster";
  auto grant = tx.by_name<access_grant>({}, b.subject).value_or(access_grant{.name = b.subject});
  const bool revokes = b.role == access_role::none;
  if (!has_role_in(grant, b.scope)) {
    if (revokes)
      return refuse(errc::not_found, "Cannot revoke the role: " + public_subject(tx, b.subject) +
                                         " has no grant for " + scope + ". See muster access list");
    if (std::ranges::count_if(tx.all<access_grant>(), [&](const access_grant& one) {
          return has_role_in(one, b.scope);
        }) >= grants_per_scope_max)
      return refuse(errc::bad_request, "Cannot grant the role: " + scope + " already has " +
                                           std::to_string(grants_per_scope_max) +
                                           " grants. Grant roles to groups instead of users");
  }
  if (!grant.head.id) grant.head.id = tx.next_object();
  store_role(tx, grant, b.scope, b.role);
  auto e = grant_event(tx, who, revokes ? "access-revoked" : "access-granted", b.subject);
  e.project = project;
  if (b.scope) e.context["project"] = project;
  if (!revokes) e.context["role"] = role_name(b.role);
  tx.emit(std::move(e));
  return done(grant.head.id);
}

}  // namespace muster::state
