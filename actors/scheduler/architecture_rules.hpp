#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/state_view.hpp"

/// Decides which members can run an instance, based on their recorded CPU architectures.
namespace muster::scheduler {

/// Checks that the member can run the instance. @errors errc::bad_request naming both architectures
status check_architecture(const instance& i, const member& on);
/// Checks that the instance's owner can run it. @errors errc::bad_request, errc::not_found
status check_architecture_of_owner(const state_view& s, const instance& i);
/// Returns whether a member other than the owner can run the instance.
bool has_other_suitable_member(const state_view& s, const instance& i);
/// Returns the architectures for which to resolve an image alias, in order of preference.
/// @param ranked the members that might get the instance, the best first
/// @param target the member that was asked for by name, if any
/// @param configured the value of `images.default_architecture`
std::vector<std::string> image_architectures(const std::vector<member>& ranked,
                                             const std::optional<member>& target,
                                             const std::string& configured);

}  // namespace muster::scheduler
