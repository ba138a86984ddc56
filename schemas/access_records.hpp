#pragma once
#include "schemas/requestor.hpp"

/// The records of roles, single sign-on and ACME. Part of schemas/records.hpp, which explains the
/// FIELDS_ macros.
namespace muster {

/// A role in one project, or in the whole cluster.
struct scoped_role {
  project_id scope{};  ///< unset for the whole cluster
  access_role role = access_role::none;
  bool operator==(const scoped_role&) const = default;
};
#define FIELDS_scoped_role(F) F(scope, Scope), F(role, Role)

/// The roles of one OIDC user, OIDC group or client certificate.
struct access_grant {
  static constexpr table where = table::access_grant;
  record_head head{};
  std::string name{};                ///< the subject: "user:NAME", "group:NAME" or "certificate:ID"
  std::vector<scoped_role> roles{};  ///< at most one for each scope
  bool operator==(const access_grant&) const = default;
};
#define FIELDS_access_grant(F) F(name, Name), F(roles, Roles)

/// The public metadata of the OIDC provider, as a member has last fetched it. One row.
struct oidc_provider {
  static constexpr table where = table::oidc_provider;
  record_head head{};
  std::string issuer{};
  std::string authorization_endpoint{};
  std::string token_endpoint{};
  std::string revocation_endpoint{};  ///< optional
  std::vector<std::string> keys{};    ///< JSON Web Keys
  bool operator==(const oidc_provider&) const = default;
};
#define FIELDS_oidc_provider(F)                                        \
  F(issuer, Issuer), F(authorization_endpoint, AuthorizationEndpoint), \
      F(token_endpoint, TokenEndpoint), F(revocation_endpoint, RevocationEndpoint), F(keys, Keys)

/// The certificate from an ACME service, and the progress of its renewal. One row.
struct acme_state {
  static constexpr table where = table::acme_state;
  record_head head{};
  std::string certificate{};  ///< the chain, PEM
  std::string key{};
  std::string issued_for{};  ///< the service and the domains of `certificate`
  string_map account{};      ///< the files of lego's account, by relative path
  bool is_ordering = false;
  string_map challenges{};           ///< the responses to the open HTTP-01 challenges, by token
  std::string attempted_settings{};  ///< a digest of the settings of the last order
  std::uint64_t attempted_ms = 0;    ///< when the last order ended
  std::uint64_t failures = 0;        ///< consecutive failed orders with these settings
  bool operator==(const acme_state&) const = default;
};
#define FIELDS_acme_state(F)                                                               \
  F(certificate, Certificate), F(key, Key), F(issued_for, IssuedFor), F(account, Account), \
      F(is_ordering, IsOrdering), F(challenges, Challenges),                               \
      F(attempted_settings, AttemptedSettings), F(attempted_ms, AttemptedMs),              \
      F(failures, Failures)

}  // namespace muster
