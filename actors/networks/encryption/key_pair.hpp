#pragma once
#include "schemas/basic/result.hpp"

#include <string>

namespace muster::networks {

/// A WireGuard private key (`secret`) and public key (`public_key`), in Base64.
struct key_pair {
  std::string secret;
  std::string public_key;
};
/// Returns this server's key pair for a cluster. It is derived from the server's member key, so
/// there is no second secret to store or lose.
/// @errors errc::refused
result<key_pair> key_pair_of(const std::string& data_dir, const std::string& cluster);

}  // namespace muster::networks
