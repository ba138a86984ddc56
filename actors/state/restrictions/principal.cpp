#include "actors/state/restrictions/principal.hpp"

#include "actors/state/restrictions/grants.hpp"
#include "schemas/basic/quotes.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// The rights that the sender of a command has at the time when the command is applied.
struct current_rights {
  principal_kind kind = principal_kind::untrusted;
  std::vector<std::string> projects{};
};

bool lists_project(const std::vector<std::string>& projects, const std::string& name) {
  return std::ranges::count(projects, name) + std::ranges::count(projects, every_project) != 0;
}

/// Looks up the rights of a command's sender, for a command that says only who the sender is and
/// not which rights it had.
current_rights rights_by_identity(const state_view& s, const requestor& who) {
  if (who.protocol != "tls" || who.username.empty()) return {principal_kind::system};
  if (const auto client = s.by_name<certificate>({}, who.username)) {
    if (client->type != "client") return {};
    if (client->restricted) return {principal_kind::restricted, client->projects};
    return {principal_kind::administrator};
  }
  const auto members = s.all<member>();
  const bool is_member = std::any_of(members.begin(), members.end(), [&](const member& m) {
    return m.fingerprint == who.username;
  });
  return {is_member ? principal_kind::system : principal_kind::untrusted};
}

/// Returns whether a client now has fewer rights than its request was accepted with. A project that
/// was deleted or renamed in the meantime does not count as a lost right.
bool has_lost_rights(const state_view& s, const requestor& who, const role_set& now) {
  if (who.kind == principal_kind::administrator) return now.in_cluster != access_role::admin;
  const auto needed = who.role == access_role::none ? access_role::operator_role : who.role;
  return std::ranges::any_of(who.projects, [&](const std::string& name) {
    return now.role_in(name) < needed &&
           (name == every_project || s.find(table::project, {}, name));
  });
}

/// Returns the rights that the request was admitted with, or none if they were withdrawn.
current_rights rights_at_commit(const state_view& s, const requestor& who) {
  if (who.kind == principal_kind::unresolved) return rights_by_identity(s, who);
  if (who.certificate_id) {
    const auto now = s.shared_row<certificate>({}, who.certificate_id);
    if (!now || now->type != "client" || has_lost_rights(s, who, roles_of_certificate(s, *now)))
      return {};
  }
  if (!who.grants.empty() && has_lost_rights(s, who, roles_of_grants(s, who.grants))) return {};
  return {who.kind, who.projects};
}

template <class... Commands>
bool is_one_of_commands(const command_body& body) {
  return (std::holds_alternative<Commands>(body) || ...);
}

}  // namespace

bool is_restricted_client(const state_view& s, const requestor& who) {
  const auto kind = rights_at_commit(s, who).kind;
  return kind != principal_kind::system && kind != principal_kind::administrator;
}

bool sees_project(const state_view& s, const requestor& who, const std::string& project_name) {
  return !is_restricted_client(s, who) ||
         lists_project(rights_at_commit(s, who).projects, project_name);
}

status check_principal(const state_view& s, const requestor& who, const command_body& body) {
  const bool presents_token = is_one_of_commands<claim_token, redeem_token, join_member>(body);
  const bool records_a_fact =
      is_one_of_commands<report_instance, report_part, locate_image, report_host, seed_replica,
                         raise_warning, settle_warning, record_position, note_newer_replica>(body);
  if (presents_token || records_a_fact ||
      rights_at_commit(s, who).kind != principal_kind::untrusted)
    return ok();
  if (who.protocol == oidc_protocol)
    return fail(errc::forbidden,
                "Cannot commit the change: the user " + in_quotes(who.username) +
                    " lost a role while the request was running. Ask an admin for a grant");
  constexpr std::size_t shown_digits = 12;
  return fail(errc::forbidden,
              "Cannot commit the change: the certificate " +
                  in_quotes(who.username.substr(0, shown_digits)) +
                  " was removed or lost rights while the request was running. Repeat the request "
                  "with a trusted certificate");
}

result<requestor> principal_before_upgrade(const state_view& s, requestor who,
                                           const command_body& body) {
  MUSTER_TRY(check_principal(s, who, body));
  if (const auto now = s.row<certificate>({}, who.certificate_id)) who.username = now->fingerprint;
  return requestor{who.username, who.protocol, who.address};
}

}  // namespace muster::state
