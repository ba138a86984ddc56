#pragma once
#include "actors/workflows/images/image_adding.hpp"
#include "actors/workflows/images/remote/remote_image.hpp"

/// Images that come from other servers.
namespace muster::workflows {

/// Whether a server that somebody has named may be this machine. @param is_trusted it was nobody
/// with bounds: those reach the addresses of members only, as they do anyway
bool may_be_near(const context& ctx, bool is_trusted, const std::string& url);
/// What the project and the server say of it. @param in project that it is wanted for
void fill_in(const context& ctx, const caller& by, project_id in, image_quest& quest);
/// Of names, those of profiles that there are for that project.
std::vector<std::string> known_profiles(const state_view& s, project_id in,
                                        std::vector<std::string> names);

/// A new image comes from another server. Blocks.
status bring_image(const context& ctx, const caller& by, const remote_image& from,
                   const image_wish& w, node::operations::handle& h);
/// The same; of one that is here already it is done what else is wished for it. Blocks.
status copy_image(const context& ctx, const caller& by, const remote_image& from,
                  const image_wish& w, node::operations::handle& h);
/// The same from an OCI registry.
status copy_from_registry(const context& ctx, const caller& by, const image_quest& quest,
                          image_wish w, node::operations::handle& h);
/// The file of an instance's image comes to this member, and its record to the project if it has
/// none: from other members, else from the server that `quest` names. Blocks.
/// @param in the instance's project
status ensure_image(const context& ctx, const caller& by, const image_quest& quest, project_id in,
                    const std::string& fingerprint, node::operations::handle& h);

}  // namespace muster::workflows
