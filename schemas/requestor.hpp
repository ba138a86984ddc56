#pragma once
#include "schemas/tables.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace muster {

/// The rights of a requestor when its request was admitted.
enum class principal_kind : std::uint8_t {
  /// The command is from an earlier release, which recorded no rights; the state machine derives
  /// them.
  unresolved,
  system,         ///< the cluster itself, or one of its members
  administrator,  ///< a client of the Unix socket, or another client with all rights
  restricted,     ///< a client that is restricted to projects or to a role
  untrusted,      ///< a client without rights, which may still present a token
  last = untrusted
};

/// Each role includes the rights of the roles before it.
enum class access_role : std::uint8_t { none, viewer, user, operator_role, admin, last = admin };

inline constexpr const char* oidc_protocol = "oidc";
/// Stands for all projects in a list of project names. No project can have this name.
inline constexpr const char* every_project = "*";

/// The principal of a request: its identity, and the rights that it had when the request was
/// admitted. Every command in the Raft log carries a requestor. Lifecycle events keep only the
/// identity.
struct requestor {
  std::string username;
  std::string protocol;  ///< "unix", "tls", "oidc", "cluster" or "internal"
  std::string address;
  principal_kind kind = principal_kind::unresolved;
  /// The id of the client's certificate. A renewed certificate keeps its id.
  object_id certificate_id{};
  std::vector<std::string> projects{};  ///< the projects that a restricted client may use
  std::vector<object_id> grants{};      ///< the grants of an OIDC user and of the user's groups
  /// For a restricted client with grants, the role that the request needs in `projects`.
  access_role role = access_role::none;
  std::string name{};  ///< in events, the name of the client's certificate
  bool operator==(const requestor&) const = default;
};
#define FIELDS_requestor(F)                                                                   \
  F(username, Username), F(protocol, Protocol), F(address, Address), F(kind, Kind, sixth, 1), \
      F(certificate_id, CertificateId, sixth, 2), F(projects, Projects, sixth, 3),            \
      F(grants, Grants, sixth, 4), F(role, Role, sixth, 5), F(name, Name, sixth, 6)

inline constexpr const char* automatic_protocol = "internal";
/// Returns the identity of actions that the cluster takes by itself.
inline requestor automatic_requestor() {
  return {"muster", automatic_protocol, "", principal_kind::system};
}

}  // namespace muster
