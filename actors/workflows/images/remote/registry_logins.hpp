#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Updates the registry login that is stored in a project's images, after the registry has accepted
/// the login in `accepted`. An image is updated if it is from the same registry, and has the same
/// user name or the same image name. A restricted client does not replace the login of an
/// administrator.
status replace_logins(const context& ctx, const caller& by, project_id where,
                      const image_origin& accepted);

}  // namespace muster::workflows
