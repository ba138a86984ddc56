#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/instances/delivery.hpp"

/// Creates and deletes instances on this member.
namespace muster::workflows {

/// Fetches the image of a new instance from another server.
using image_source = std::function<status(node::operations::handle&)>;
/// Creates an instance from an image on this member, and starts it if `start` is set. A failure
/// leaves nothing behind. Blocks the calling thread.
/// @param bring_image empty if the cluster has the image
status create_instance(const context& ctx, const caller& by, instance i, bool start,
                       const image_source& bring_image, node::operations::handle& h);

/// Creates an instance on the member `owner`, from an image that the cluster has. An instance that
/// fails to start is kept. If creating the instance's files fails, `owner` tries again.
status create_on(const context& ctx, const caller& by, instance i, const member& owner, bool start);

/// Creates an instance with its snapshots from the files that `how` names, then moves the instance
/// to `to`. A failure leaves nothing behind. Blocks the calling thread.
/// @param choose_again see `deliver_instance`
status create_with_files(const context& ctx, const caller& by, instance i,
                         const std::vector<object>& kept, instances::orders::create how,
                         const member& to, bool start, const member_chooser& choose_again = {});

/// Checks that `security.protection.delete` is not set.
/// @errors errc::bad_request
status check_protection(const state_view& s, const instance& i);
/// Checks that the instance may be deleted.
/// @errors errc::bad_request
status check_deletion(const context& ctx, const state_view& s, const instance& i);
/// Deletes the instance's record, then moves its files to the trash. Blocks the calling thread.
status delete_instance(const context& ctx, const caller& by, const instance& i);

/// Applies a changed record to the running instance. The change is reverted if a device cannot be
/// attached. It is not reverted if the instance already uses more than a new limit allows.
status apply_to_running_instance(const context& ctx, const caller& by, const instance& before,
                                 const instance& written);

}  // namespace muster::workflows
