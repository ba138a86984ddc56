#pragma once
#include "actors/workflows/images/image_adding.hpp"
#include "actors/workflows/images/remote/remote_image.hpp"

/// Images of OCI registries, by skopeo and umoci. Their fingerprint is known only when they are
/// here; what says whether they are is the digest of their manifest.
namespace muster::workflows {

inline bool is_of_registry(const image_origin& from) { return from.protocol == "oci"; }
/// As others may see it.
std::string without_password(const std::string& server);

struct pulled_image {
  image row;
  bool is_new = false;
};
/// What the name stands for now is in the wish's project then. One pull at a time on a member, and
/// no layer twice. Blocks. @errors errc::forbidden: clients with bounds may not ask that registry
result<pulled_image> pull_from_registry(const context& ctx, const caller& by,
                                        const image_quest& quest, image_wish w,
                                        node::operations::handle& h);
/// The same for an instance: while the registry is away, the newest that it has given will do.
result<image> pull_for_instance(const context& ctx, const caller& by, const image_quest& quest,
                                project_id where, node::operations::handle& h);
/// Layers that no image has any more.
void drop_unused_layers(const context& ctx);

}  // namespace muster::workflows
