#pragma once

/// Keys of networks whose packets are encrypted between members.
namespace muster {

inline constexpr const char* encryption_key = "security.encryption";
/// Member key: the member's public WireGuard key. Only the member itself sets it.
inline constexpr const char* public_tunnel_key = "volatile.wireguard.public_key";

}  // namespace muster
