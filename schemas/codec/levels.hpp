#pragma once
#include <cstdint>

/// The storage formats, by the release that introduced them: the level that a cluster acts at.
/// Members of an older build apply nothing after the entry that raises the level, so apply may
/// behave differently from there on. Levels in between were never released, and are treated as the
/// next lower one.
namespace muster::levels {

/// What rules/first_level.hpp describes.
inline constexpr std::uint32_t first = 1;
/// Apply checks names, texts and project restrictions, and maintains default profiles and project
/// lists. Instances move with their files, and have snapshots and backups. Adds volumes. Events are
/// retained by count.
inline constexpr std::uint32_t second = 6;
/// Apply validates user changes from any source, and refuses an entry that is based on a record
/// that has since changed. Images record whether a restricted client named their server. Restricted
/// projects cannot name host interfaces, and have volumes only on members where they may have
/// instances.
inline constexpr std::uint32_t third = 8;
/// Adds records for replicas, networks that span members, and network rules.
inline constexpr std::uint32_t fourth = 9;
/// Adds VMs: their devices, their keys in restricted projects, their count, and live migration.
/// Large clusters connect only through their hubs, and let spares idle. Adds vaults. Adds
/// application containers: their keys, their addresses on bridges, and load balancers that name
/// them.
inline constexpr std::uint32_t fifth = 10;
/// Members report their hosts' addresses and routes, and apply checks networks against them.
/// Network numbers are allocated. Commands carry their principal. Projects have quotas for network
/// objects.
inline constexpr std::uint32_t sixth = 11;
inline constexpr std::uint32_t of_this_build = sixth;

}  // namespace muster::levels
