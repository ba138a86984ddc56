#pragma once
#include "http/routing/endpoint.hpp"

#include <string_view>

namespace muster::http {

/// An API action that changes no record, but is still reported as a lifecycle event.
struct audited_action {
  std::string_view method;
  std::string_view path;    ///< the path pattern, as in the table of endpoints
  std::string_view action;  ///< the action's name in the event
  /// The number of leading path segments that form the URL of the affected object.
  std::size_t about;
};

/// Returns the endpoint's action, or null if it has none.
const audited_action* audited_action_of(const endpoint& asked);

}  // namespace muster::http
