#pragma once
#include "actors/workflows/images/image_adding.hpp"
#include "actors/workflows/images/remote/remote_image.hpp"

/// Downloads images from other servers.
namespace muster::workflows {

/// Returns whether the image server at `url` is allowed to be this host.
/// @param is_trusted an unrestricted client named the server. Restricted clients may reach only the
/// members' addresses, which they reach anyway
bool may_be_near(const context& ctx, bool is_trusted, const std::string& url);
/// Completes an image request with the project's and the server's settings.
/// @param in the project that the image is for
void fill_in(const context& ctx, const caller& by, project_id in, image_quest& quest);
/// Returns those of `names` that are existing profiles for the project.
std::vector<std::string> known_profiles(const state_view& s, project_id in,
                                        std::vector<std::string> names);

/// Downloads a new image from another server. Blocks.
status bring_image(const context& ctx, const caller& by, const remote_image& from,
                   const image_wish& w, node::operations::handle& h);
/// Downloads an image from another server. If the image exists already, only applies the rest of
/// the request. Blocks.
status copy_image(const context& ctx, const caller& by, const remote_image& from,
                  const image_wish& w, node::operations::handle& h);
/// Like `copy_image`, but pulls from an OCI registry.
status copy_from_registry(const context& ctx, const caller& by, const image_quest& quest,
                          image_wish w, node::operations::handle& h);
/// Ensures that this member has the file of an instance's image, and the project its record.
/// Fetches from other members, or else from the server that `quest` names. Blocks.
/// @param in the instance's project
status ensure_image(const context& ctx, const caller& by, const image_quest& quest, project_id in,
                    const std::string& fingerprint, node::operations::handle& h);

}  // namespace muster::workflows
