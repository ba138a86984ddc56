#pragma once
#include "actors/link/tls/tls_identity.hpp"
#include "actors/rpc/call.hpp"

namespace muster::membership::calls {

/// Asks for the cluster certificate that the member presents, with its private key.
struct get_certificate {
  using reply = tls::pem_pair;
};
/// Stores a certificate and its key, which take effect when the cluster state names the
/// certificate.
struct stage_certificate {
  tls::pem_pair pair{};
};
struct drop_staged_certificate {};
/// Tells a server that it was removed from the cluster.
struct notify_removal {
  std::string text{};
  bool is_forced = false;
};

}  // namespace muster::membership::calls
