#pragma once
#include <cstdint>

/// The format levels (version numbers) of the cluster state, one for each release that changed the
/// format. A member that runs an older release applies nothing after the log entry that raises the
/// cluster's level, so the state machine may behave differently from that entry on. Numbers between
/// these constants were never released, and are treated as the next lower level.
namespace muster::levels {

/// The level of the first release, whose behaviour rules/first_level.hpp describes.
inline constexpr std::uint32_t first = 1;
/// From this level on, the state machine validates names and other texts, enforces project
/// restrictions, and maintains default profiles and lists of projects. Instances move with their
/// files, and have snapshots and backups. Custom volumes exist. The event history keeps a limited
/// number of events.
inline constexpr std::uint32_t second = 6;
/// From this level on, the state machine validates user changes from any source, and refuses an
/// entry that is based on a record that has since changed. Images record whether a restricted
/// client named their server. Restricted projects cannot name host interfaces, and have volumes
/// only on members where they may have instances.
inline constexpr std::uint32_t third = 8;
/// This level adds records for replicas, for networks that span members, and for network rules.
inline constexpr std::uint32_t fourth = 9;
/// This level adds VMs (their devices, their keys in restricted projects, the limit on their
/// number, and live migration), vaults, and application containers (their keys, their addresses on
/// bridges, and load balancers that name them). In a large cluster, only the leader, voters and
/// stand-bys connect to all members, and spare members may idle.
inline constexpr std::uint32_t fifth = 10;
/// From this level on, members report their hosts' addresses and routes, and the state machine
/// checks networks against those reports. It also allocates the numbers from which internal network
/// addresses are derived, such as `network::uplink_number`. Commands carry the identity and rights
/// of their sender. Projects have quotas for network objects.
inline constexpr std::uint32_t sixth = 11;
/// From this level on, the state machine refuses changes that would give an instance, a pool or a
/// peered network the data or the addresses of another object.
inline constexpr std::uint32_t seventh = 12;
inline constexpr std::uint32_t of_this_build = seventh;

}  // namespace muster::levels
