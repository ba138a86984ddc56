#pragma once
#include "actors/state/transaction.hpp"

#include <array>

/// Roles, and the grants that give roles to clients. Does no I/O.
namespace muster::state {

inline constexpr std::array<std::string_view, 5> role_names{"none", "viewer", "user", "operator",
                                                            "admin"};
inline std::string role_name(access_role role) {
  return std::string(role_names[static_cast<std::size_t>(role)]);
}

/// The roles that all grants of a client add up to.
struct role_set {
  access_role in_cluster = access_role::none;
  std::map<std::string, access_role> in_projects{};  ///< by project name

  [[nodiscard]] bool empty() const {
    return in_cluster == access_role::none && in_projects.empty();
  }
  /// Returns the role in a project. An empty name stands for the objects outside of projects.
  [[nodiscard]] access_role role_in(const std::string& project) const;
  /// Returns the projects in which the client has at least this role, or `every_project`.
  [[nodiscard]] std::vector<std::string> projects_with(access_role role) const;
  /// Returns whether this set allows everything that `other` allows.
  [[nodiscard]] bool includes(const role_set& other) const;
};

std::string certificate_subject(object_id certificate);
/// Returns the certificate that a subject stands for; nothing for users and groups.
std::optional<certificate> certificate_of_subject(const state_view& s, const std::string& subject);
/// Returns the subject as the API shows it: a certificate has its fingerprint in place of its id.
std::string public_subject(const state_view& s, const std::string& subject);

/// Returns the grants of an OIDC user and of the user's groups, in ascending order.
std::vector<object_id> grants_of_user(const state_view& s, const std::string& user,
                                      const std::vector<std::string>& groups);
role_set roles_of_grants(const state_view& s, const std::vector<object_id>& grants);
/// Returns nothing for a certificate without a grant, whose own settings determine its rights.
std::optional<role_set> granted_roles(const state_view& s, object_id certificate);
/// Returns the roles of a client certificate, with or without a grant.
role_set roles_of_certificate(const state_view& s, const certificate& client);

/// Removes the roles that refer to a deleted project or certificate.
void erase_roles_of(transaction& tx, const object& deleted);
/// Emits the event for the deletion of a subject's whole grant.
void emit_grant_reset(transaction& tx, const requestor& who, const access_grant& grant);

}  // namespace muster::state
