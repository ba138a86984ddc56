#pragma once
#include "schemas/tables.hpp"

#include <map>
#include <string>

/// Storage pools and networks, with their status on each member. Part of schemas/records.hpp, which
/// explains the field lists.
namespace muster {

enum class part_state : std::uint8_t { pending, created, errored, last = errored };

/// The configuration and status of a pool or network on one member.
struct part {
  string_map config;  ///< member-specific keys
  part_state state = part_state::pending;
  std::string reason;         ///< the error message
  std::uint64_t version = 0;  ///< the `spread` version that the member has reported on
  bool operator==(const part&) const = default;
};
#define FIELDS_part(F) F(config, Config), F(state, State), F(reason, Reason), F(version, Version)

/// The desired version of a pool or network, and each member's progress.
struct spread {
  bool is_pending = false;    ///< being defined member by member; nobody acts yet
  std::uint64_t version = 0;  ///< raised by apply with each change; 0: there is nothing to do
  std::map<member_id, part> parts;
  bool operator==(const spread&) const = default;
};
#define FIELDS_spread(F) F(is_pending, IsPending), F(version, Version), F(parts, Parts)

/// A value of `member_config`.
struct member_key {
  table where = table::storage_pool;  ///< or network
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
  string_map config;  ///< cluster-wide keys
  spread across{};
  bool operator==(const storage_pool&) const = default;
};
#define FIELDS_storage_pool(F)                                                      \
  F(name, Name), F(driver, Driver), F(description, Description), F(config, Config), \
      F(across, Across)

struct network {
  static constexpr table where = table::network;
  record_head head;
  std::string name;
  std::string type;
  std::string description;
  string_map config;
  spread across{};
  /// Overlay networks: selects the name and the addresses of the uplink interface. Allocated by
  /// apply, from 1; 0 while the cluster acts below level 11.
  std::uint32_t uplink_number = 0;
  /// The network was created below level 11, and isolates tenants only when configured to.
  bool predates_isolation = false;
  bool operator==(const network&) const = default;
};
#define FIELDS_network(F)                                                                          \
  F(name, Name), F(type, Type), F(description, Description), F(config, Config), F(across, Across), \
      F(uplink_number, UplinkNumber, sixth, 1), F(predates_isolation, PredatesIsolation, sixth, 2)

}  // namespace muster
