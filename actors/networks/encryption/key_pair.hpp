#pragma once
#include "schemas/basic/result.hpp"

#include <string>

namespace muster::networks {

/// In Base64, as WireGuard takes them.
struct key_pair {
  std::string secret;
  std::string shown;
};
/// Of this server in a cluster. It follows from the key by which the server is a member, so there
/// is no second secret to keep or to lose. @errors errc::refused
result<key_pair> key_pair_of(const std::string& data_dir, const std::string& cluster);

}  // namespace muster::networks
