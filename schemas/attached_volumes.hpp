#pragma once
#include "schemas/state_view.hpp"

namespace muster {

/// `muster adopt` sets this key on the instances and volumes that it creates, and overwrites only
/// those that still have it. The first use removes it.
constexpr const char* adopted_unused_key = "user.adopted.unused";

/// A custom volume that an instance has on its member.
struct attached_volume {
  volume row;
  std::string pool;        ///< its name
  bool is_shared = false;  ///< another instance there has it, too
};
/// Each once.
std::vector<attached_volume> volumes_of(const state_view& s, const instance& i);

/// A volume goes to other members with the files of its instance. Why it cannot; empty: it can.
/// @param root_pool that holds these files
std::string what_ties(const attached_volume& v, const std::string& root_pool);
/// Whether that member has another volume of its name.
bool has_namesake(const state_view& s, const volume& v, member_id on);

}  // namespace muster
