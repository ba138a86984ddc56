#pragma once
#include "schemas/state_view.hpp"

namespace muster::http {

/// Returns the state of an application's rollout, its replicas and its revisions, as JSON.
std::string application_json(const state_view& s, const profile& p);

}  // namespace muster::http
