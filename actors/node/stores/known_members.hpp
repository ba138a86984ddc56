#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/state_view.hpp"
#include "storage/identity.hpp"

#include <vector>

/// The file DIR/members. A member that has lost its state needs it to dial and to trust the members
/// from which it gets a new state.
namespace muster::node {

struct known_members {
  log_index as_of;
  std::vector<member> all;  ///< only with id, name, address and fingerprint
};

/// Returns an empty list if the file is missing, damaged, or of another member or epoch.
known_members load_known_members(const std::string& data_dir, const storage::identity& who);
/// Stores the state's members durably and copies them to `known`, if they differ from `known`. A
/// state that is older than `known`, or that lacks this member, changes nothing.
status update_known_members(const std::string& data_dir, const storage::identity& who,
                            const state_view& state, known_members& known);
/// Returns the members of the state, or the known members if those are newer.
std::vector<member> newest_members(const state_view& state, const known_members& known);

}  // namespace muster::node
