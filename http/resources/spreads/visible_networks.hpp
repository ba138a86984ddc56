#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Returns whether a network is visible to a request: one of the requested projects may use it.
/// @param is_managed false for a plain host interface
bool sees_network(const state_view& s, const request& r, const caller& who, const std::string& name,
                  bool is_managed);

}  // namespace muster::http
