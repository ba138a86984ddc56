#pragma once
#include "actors/state/restrictions/grants.hpp"
#include "http/message/message.hpp"

namespace muster::http {

/// Returns a JSON response, or a part of it, without the configuration values that may be secrets.
/// The values stay in the objects of projects in which the client is an operator.
std::string mask_secrets(const std::string& json, const request& r, const state::role_set& roles);

}  // namespace muster::http
