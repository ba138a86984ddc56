#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/images/remote/remote_image.hpp"

/// Finds the remote image for a new instance. The functions block the calling thread.
namespace muster::workflows {

/// Returns the image for the first of `architectures` that is available, in the cache or on the
/// image server. After an error other than "not found", the server is not asked for the remaining
/// architectures.
result<image> resolve_remote_image(const context& ctx, const caller& by, const state_view& s,
                                   project_id where, image_query query,
                                   const std::vector<std::string>& architectures);
/// Pulls the image from the registry for the first of `architectures` that is available.
result<image> pull_first_available(const context& ctx, const caller& by, image_query query,
                                   const std::vector<std::string>& architectures, project_id where,
                                   node::operations::handle& h);
/// Limits the unused shared images that this member has downloaded for a restricted client's
/// launches in the project `in`. Deletes the oldest images that exceed the project's `limits.disk`.
/// Must be called after each such download.
/// @param before a log index from before the download; an earlier image is not the client's
/// download
/// @errors errc::bad_request: the new image alone exceeds the limit
status bound_shared_downloads(const context& ctx, const caller& by, project_id in,
                              const std::string& fingerprint, log_index before);

}  // namespace muster::workflows
