#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Stores a login that a registry has just accepted in the project's images from that registry that
/// have the same user or the same image name. A restricted client does not replace the login of an
/// administrator.
status replace_logins(const context& ctx, const caller& by, project_id where,
                      const image_origin& accepted);

}  // namespace muster::workflows
