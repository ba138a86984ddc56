#pragma once
#include "actors/workflows/images/image_adding.hpp"
#include "actors/workflows/images/remote/remote_image.hpp"

/// Downloads images from other servers.
namespace muster::workflows {

/// Returns whether the image server at `url` is allowed to be this host.
/// @param is_trusted an unrestricted client named the server. Restricted clients may reach only the
/// members' addresses, which they reach anyway
bool may_be_local_server(const context& ctx, bool is_trusted, const std::string& url);
/// Completes an image request with the project's and the server's settings.
/// @param in the project that the image is for
void apply_image_defaults(const context& ctx, const caller& by, project_id in, image_query& query);
/// Returns the entries of `names` that are existing profiles of the project.
std::vector<std::string> known_profiles(const state_view& s, project_id in,
                                        std::vector<std::string> names);

/// Downloads a new image from another server. Blocks the calling thread.
status download_new_image(const context& ctx, const caller& by, const remote_image& from,
                          const image_request& w, node::operations::handle& h);
/// Downloads the file of an image whose record exists, but whose file no reachable member has.
status download_image_file(const context& ctx, const remote_image& from, project_id where,
                           node::operations::handle& h);
/// Downloads an image from another server. If the image exists already, applies the rest of the
/// request, and downloads the file only if no member has an intact copy. Blocks the calling thread.
status copy_image(const context& ctx, const caller& by, const remote_image& from,
                  const image_request& w, node::operations::handle& h);
/// Pulls an image from an OCI registry. If the image exists already, only applies the rest of the
/// request.
status copy_from_registry(const context& ctx, const caller& by, const image_query& query,
                          image_request w, node::operations::handle& h);
/// Ensures that this member has the file of an instance's image, and that the project has the
/// image's record. Fetches the file from other members, or else from the server that `query` names.
/// Blocks the calling thread.
/// @param in the instance's project
status ensure_image(const context& ctx, const caller& by, const image_query& query, project_id in,
                    const std::string& fingerprint, node::operations::handle& h);

}  // namespace muster::workflows
