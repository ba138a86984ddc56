#pragma once
#include "schemas/expanded.hpp"

/// What an instance is tied to: what it names has to be there, and what others on its networks know
/// it by is its alone, over all projects. Pure.
namespace muster::state {

/// Of an instance, or of all that have a profile; asked of what a change brings, not of what was so
/// before. @param who is told no names of projects that it does not see. @param old null: it is
/// new.
/// @errors errc::bad_request, errc::conflict, errc::refused:
/// the first thing that is missing or taken
status check_ties(const state_view& s, const object* old, const object& next,
                  const requestor& who = {});
/// The network that a device is on, or the link of the server.
std::string link_of(const string_map& device);

/// Whether an instance of its type can have such a device. @errors errc::bad_request
status check_kind_has(const state_view& s, const instance& i, const std::string& name,
                      const string_map& device);

}  // namespace muster::state
