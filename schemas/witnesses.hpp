#pragma once
#include "schemas/state_view.hpp"

#include <memory>

/// A witness is a member that only votes.
namespace muster {

inline bool is_witness(const state_view& s, member_id id) {
  const auto row = s.get({table::member, {}, {id.value}});
  return row && std::get<member>(*row).is_witness;
}

/// Returns the members that have pools, networks, images and instances.
inline std::vector<member> hosting_members(const state_view& s) {
  auto all = s.all<member>();
  std::erase_if(all, [](const member& m) { return m.is_witness; });
  return all;
}

inline failure witness_refusal(const std::string& name) {
  return fail(errc::bad_request, "Cluster member \"" + name +
                                     "\" is a witness, which has no instances, storage, networks "
                                     "or images: use another member");
}

}  // namespace muster
