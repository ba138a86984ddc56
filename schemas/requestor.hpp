#pragma once
#include "schemas/tables.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace muster {

/// The rights of a requestor when its request was admitted.
enum class principal_kind : std::uint8_t {
  unresolved,     ///< not stated, as by earlier releases: apply derives it from the identity
  system,         ///< the cluster itself, or one of its members
  administrator,  ///< the unix socket, or a client certificate without restrictions
  restricted,     ///< a client certificate that is restricted to projects
  untrusted,      ///< has no rights; it may still present a token
  last = untrusted
};

/// The principal of a request: its identity, and the rights that it was admitted with. It travels
/// in every command. Lifecycle events keep only the identity.
struct requestor {
  std::string username;
  std::string protocol;  ///< unix, tls, cluster, internal
  std::string address;
  principal_kind kind = principal_kind::unresolved;
  object_id certificate_id{};           ///< of a client; a renewed certificate keeps its id
  std::vector<std::string> projects{};  ///< of a restricted client
  bool operator==(const requestor&) const = default;
};
#define FIELDS_requestor(F)                                                                   \
  F(username, Username), F(protocol, Protocol), F(address, Address), F(kind, Kind, sixth, 1), \
      F(certificate_id, CertificateId, sixth, 2), F(projects, Projects, sixth, 3)

inline constexpr const char* automatic_protocol = "internal";
/// Returns the identity of actions that the cluster takes by itself.
inline requestor automatic_requestor() {
  return {"muster", automatic_protocol, "", principal_kind::system};
}

}  // namespace muster
