#pragma once

/// Configuration keys for networks whose traffic between members is encrypted.
namespace muster {

inline constexpr const char* encryption_key = "security.encryption";
/// The member configuration key that holds the member's public WireGuard key. Only the member
/// itself sets this key.
inline constexpr const char* public_tunnel_key = "volatile.wireguard.public_key";

}  // namespace muster
