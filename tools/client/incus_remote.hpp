#pragma once
#include "actors/link/tls/tls_identity.hpp"

/// Reads the remotes of the incus client, so that `muster` can reach a cluster from a workstation.
namespace muster::tools {

struct incus_remote {
  std::string name;
  std::string address;  ///< the server's address, as HOST:PORT
  /// The fingerprint of the server's certificate; empty if a public CA has signed the certificate.
  std::string fingerprint;
  tls::pem_pair client;
  std::string access_token{};  ///< in place of `client`, for a remote with OIDC
};

/// Reads a remote from $INCUS_CONF, or else from the directory "incus" of the user's configuration.
/// @errors errc::not_found; errc::bad_request: the remote is not an Incus server
result<incus_remote> load_incus_remote(const std::string& name);

}  // namespace muster::tools
