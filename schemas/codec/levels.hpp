#pragma once
#include <cstdint>

/// Formats of what is stored, by the release that brought them: the level that a cluster acts at.
/// Members of an older build apply nothing behind the entry that raises it, so apply may decide
/// otherwise from there on. Levels between these were never released; a cluster at one of them is
/// treated as at the one below.
namespace muster::levels {

/// What rules/first_level.hpp describes.
inline constexpr std::uint32_t first = 1;
/// Apply looks at names, texts and what projects allow, and keeps default profiles and lists of
/// projects in order. Instances move with their files, and have snapshots and backups; there are
/// volumes. Events are kept by number.
inline constexpr std::uint32_t second = 6;
/// Apply checks what users want whoever brings it, and refuses an entry that was based on something
/// that has changed since. Images say whether who has named their server had bounds. Projects with
/// restrictions name no interfaces of the server, and have volumes only where they may have
/// instances.
inline constexpr std::uint32_t third = 8;
/// Records of replicas, of networks over members, and of rules on networks.
inline constexpr std::uint32_t fourth = 9;
/// Virtual machines: their devices, their keys in projects with restrictions, their number, and
/// moves while they run.
/// Large clusters link their hubs only, and let spares rest. Vaults. Application containers: their
/// keys, their addresses on bridges, and load balancers that name them.
inline constexpr std::uint32_t fifth = 10;
/// Members report their hosts' addresses and routes, and apply checks networks against them.
/// Network numbers are allocated. Commands carry their principal. Projects have quotas for network
/// objects.
inline constexpr std::uint32_t sixth = 11;
inline constexpr std::uint32_t of_this_build = sixth;

}  // namespace muster::levels
