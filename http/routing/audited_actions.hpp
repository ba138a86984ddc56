#pragma once
#include "http/routing/endpoint.hpp"

#include <string_view>

namespace muster::http {

/// An action that changes no record. Its event is sent to listeners, but not stored.
struct audited_action {
  std::string_view method;
  std::string_view path;    ///< as in the table of endpoints
  std::string_view action;  ///< the action's name in the event
  std::size_t about;        ///< number of path segments that name the object
};

/// Returns the endpoint's action, or null if it has none.
const audited_action* audited_action_of(const endpoint& asked);

}  // namespace muster::http
