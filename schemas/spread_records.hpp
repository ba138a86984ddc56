#pragma once
#include "schemas/tables.hpp"

#include <map>
#include <string>

/// The records of storage pools and networks, with their status on each member. Part of
/// schemas/records.hpp, which explains the FIELDS_ macros.
namespace muster {

enum class part_state : std::uint8_t { pending, created, errored, last = errored };

/// The configuration and status of a pool or network on one member.
struct part {
  string_map config;  ///< the configuration keys that are specific to this member
  part_state state = part_state::pending;
  std::string reason;  ///< the error message, if `state` is `errored`
  /// The version of the pool or network (`spread::version`) that this status refers to.
  std::uint64_t version = 0;
  bool operator==(const part&) const = default;
};
#define FIELDS_part(F) F(config, Config), F(state, State), F(reason, Reason), F(version, Version)

/// Tracks a pool or network across the cluster: the version of its desired configuration, and how
/// far each member has applied it.
struct spread {
  /// The pool or network is still being defined member by member, so no member creates it yet.
  bool is_pending = false;
  /// The state machine increments the version with each change. 0 means that members have nothing
  /// to do.
  std::uint64_t version = 0;
  std::map<member_id, part> parts;
  bool operator==(const spread&) const = default;
};
#define FIELDS_spread(F) F(is_pending, IsPending), F(version, Version), F(parts, Parts)

/// One entry of the API's `member_config`: a member-specific key of a pool or network.
struct member_key {
  table where = table::storage_pool;  ///< `storage_pool` or `network`
  std::string name;
  std::string key;
  std::string value;
  bool operator==(const member_key&) const = default;
};
#define FIELDS_member_key(F) F(where, Table), F(name, Name), F(key, Key), F(value, Value)

struct storage_pool {
  static constexpr table where = table::storage_pool;
  record_head head;
  std::string name;
  std::string driver;
  std::string description;
  string_map config;  ///< the configuration keys that are the same on all members
  spread across{};
  /// Set by the state machine for a new pool named `default`. Without this flag, such a pool of the
  /// driver `dir`, `btrfs` or `tmpfs` stores its instances in the data directory.
  bool stores_own_instances = false;
  bool operator==(const storage_pool&) const = default;
};
#define FIELDS_storage_pool(F)                                                      \
  F(name, Name), F(driver, Driver), F(description, Description), F(config, Config), \
      F(across, Across), F(stores_own_instances, StoresOwnInstances, seventh, 1)

struct network {
  static constexpr table where = table::network;
  record_head head;
  std::string name;
  std::string type;
  std::string description;
  string_map config;
  spread across{};
  /// A number from which the name and the addresses of an overlay network's uplink interface are
  /// derived. The state machine allocates it, starting at 1. It is 0 while the cluster's format
  /// level is below 11.
  std::uint32_t uplink_number = 0;
  /// The network was created while the cluster's format level was below 11, so it isolates tenants
  /// only if `security.isolation` is enabled.
  bool predates_isolation = false;
  /// For an uplink network: the member that holds the outside addresses of the overlay networks.
  member_id gateway{};
  std::uint64_t gateway_term = 0;  ///< the number of changes of `gateway`
  bool operator==(const network&) const = default;
};
#define FIELDS_network(F)                                                                          \
  F(name, Name), F(type, Type), F(description, Description), F(config, Config), F(across, Across), \
      F(uplink_number, UplinkNumber, sixth, 1),                                                    \
      F(predates_isolation, PredatesIsolation, sixth, 2), F(gateway, Gateway, sixth, 3),           \
      F(gateway_term, GatewayTerm, sixth, 4)

}  // namespace muster
