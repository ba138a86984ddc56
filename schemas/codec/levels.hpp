#pragma once
#include <cstdint>

/// The format levels of the cluster state, one for each release that changed the format. Members of
/// an older build apply nothing after the log entry that raises the level, so the state machine may
/// behave differently from that entry on. Levels between these constants were never released, and
/// are treated as the next lower level.
namespace muster::levels {

/// The level of the first release, whose behaviour rules/first_level.hpp describes.
inline constexpr std::uint32_t first = 1;
/// From this level on, the state machine checks names, texts and project restrictions, and
/// maintains default profiles and project lists. Instances move with their files, and have
/// snapshots and backups. Custom volumes exist. Events are retained by count.
inline constexpr std::uint32_t second = 6;
/// From this level on, the state machine validates user changes from any source, and refuses an
/// entry that is based on a record that has since changed. Images record whether a restricted
/// client named their server. Restricted projects cannot name host interfaces, and have volumes
/// only on members where they may have instances.
inline constexpr std::uint32_t third = 8;
/// This level adds records for replicas, for networks that span members, and for network rules.
inline constexpr std::uint32_t fourth = 9;
/// This level adds VMs (their devices, their keys in restricted projects, their count, and live
/// migration), vaults, and application containers (their keys, their addresses on bridges, and load
/// balancers that name them). Large clusters connect only through their hubs, and let spares idle.
inline constexpr std::uint32_t fifth = 10;
/// From this level on, members report their hosts' addresses and routes, and the state machine
/// checks networks against those reports. Network numbers are allocated. Commands carry the
/// identity (principal) of their sender. Projects have quotas for network objects.
inline constexpr std::uint32_t sixth = 11;
inline constexpr std::uint32_t of_this_build = sixth;

}  // namespace muster::levels
