#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

struct member_status {
  std::string status = "Online";
  std::string message = "Fully operational";
};

/// As the leader has noted it, so that every member says the same; without a quorum, as this member
/// sees it.
member_status status_of(api& a, const state_view& s, const member& m);
/// As the API names them: those that it was given, and those that it has in the log.
std::vector<std::string> roles_of(api& a, const member& m);

}  // namespace muster::http
