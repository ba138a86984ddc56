#pragma once
#include "actors/replicas/context.hpp"

/// A container's files are an overlay on its image, so a member that receives the files needs the
/// image too.
namespace muster::replicas {

/// Returns how the instance will run on this member once it has arrived.
instances::container arriving_container(const context& ctx, instance i);
/// Ensures that this member has the instance's image, unpacked or as a file.
status ensure_local_image(const context& ctx, const instance& i);
/// Fetches and unpacks the image that the instance needs in order to fail over to this member.
status prepare_base_image(const context& ctx, const instance& i);
/// Ensures that the member `to` has the instance's image before the instance's files are sent. If
/// the image was deleted from the cluster, sends the unpacked copy that the local container `box`
/// uses.
status ensure_image_on_target(const context& ctx, const caller& by, const instance& i,
                              const member& to, const instances::container& box,
                              const rpc::transfer_kind_now& kind = {});

}  // namespace muster::replicas
