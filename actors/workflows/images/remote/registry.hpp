#pragma once
#include "actors/workflows/images/image_adding.hpp"
#include "actors/workflows/images/remote/remote_image.hpp"

/// Pulls images from OCI registries with skopeo and umoci. An image's fingerprint is known only
/// after the pull, so images that the cluster already has are recognized by their manifest digest.
namespace muster::workflows {

inline bool is_from_registry(const image_origin& from) { return from.protocol == "oci"; }
/// Returns the server's URL without the password, for display.
std::string without_password(const std::string& server);

struct pulled_image {
  image row;
  bool is_new = false;
  bool is_repaired = false;  ///< the image existed, and its lost file was replaced
};
/// Pulls the image that the name in `query` currently refers to, and adds it to `w.project`. A
/// member runs one pull per project at a time, and downloads no layer twice. Blocks the calling
/// thread.
/// @errors errc::forbidden: restricted clients may not use that registry
result<pulled_image> pull_from_registry(const context& ctx, const caller& by,
                                        const image_query& query, image_request w,
                                        node::operations::handle& h);
/// Pulls an image for an instance. If the registry is unreachable, uses the newest image that was
/// pulled earlier under the same name.
result<image> pull_for_instance(const context& ctx, const caller& by, const image_query& query,
                                project_id where, node::operations::handle& h);
/// Deletes the layers that no image uses any more.
void drop_unused_layers(const context& ctx);

}  // namespace muster::workflows
