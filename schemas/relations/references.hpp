#pragma once
#include "schemas/records.hpp"

/// What rows refer to. Kept beside the rows and derived from them, so that who uses something is
/// found without a look at every row; no part of the digest.
namespace muster {

/// A thing as those name it that refer to it; there need not be a row of it.
struct target {
  table where = table::counters;
  std::string name;
  auto operator<=>(const target&) const = default;
};

/// What is referred to by its number.
template <class Id>
target by_id(table where, Id id) {
  return {where, "#" + std::to_string(id.value)};
}
/// The volume of "VOLUME/FOLDER", as devices say which part of a custom volume they show.
inline std::string_view volume_in(std::string_view source) {
  return source.substr(0, source.find('/'));
}
/// A custom volume as devices name it.
inline target by_place(std::string_view pool, std::string_view source) {
  return {table::volume, std::string(pool) + "/" + std::string(volume_in(source))};
}
/// An address that an interface has for itself.
inline target by_address(std::string_view network, std::string_view address) {
  return {table::network, std::string(network) + " " + std::string(address)};
}
/// What an interface is on without naming a network; it can be the bridge of one.
inline target by_link(std::string_view parent) {
  return {table::network, "/" + std::string(parent)};
}

/// The object of a warning. Warnings without an object have the empty key.
inline target by_subject(const row_key& about) {
  return {table::warning, std::to_string(static_cast<int>(about.where)) + "/" +
                              std::to_string(about.project.value) + "/" +
                              std::to_string(about.id.value)};
}

struct reference {
  target to;
  row_key from;
  auto operator<=>(const reference&) const = default;
};

/// Whether rows of this table refer to anything.
bool may_refer(table from);
/// In order, each once:
/// - instances: their owner and themselves by id and identities.hpp, profiles, the image, the group
///   that they are bound to, and pools, volumes, networks, links, ACLs and addresses of their own
///   devices
/// - profiles: pools, volumes, networks, links, ACLs and addresses of their devices
/// - images: the members that have them by id, the fingerprint, profiles
/// - volumes: their name, owner and pool by id
/// - leases: the instance that has the address by id
/// - profiles, ACLs, address sets, zones and zone records: their project by id
/// - networks: their ACLs; ACLs: the ACLs and address sets that their rules name
/// - warnings: their object
std::vector<target> targets_of(const object& row);

}  // namespace muster
