#pragma once
#include "actors/workflows/context.hpp"

/// Instances that begin and end on this member.
namespace muster::workflows {

/// Rows that are of it lie there.
inline project_id within(const instance& i) { return {i.head.id.value}; }

/// What was there before its image, which comes from elsewhere.
using image_bringer = std::function<status(node::operations::handle&)>;
/// A new instance of an image: it is here then, and runs if `start` says so. What fails leaves
/// nothing. Blocks. @param bring_image none: the cluster has it
status create_instance(const context& ctx, const caller& by, instance i, bool start,
                       const image_bringer& bring_image, node::operations::handle& h);

/// The same on any member, of an image that the cluster has. One that was made, and does not start,
/// stays; one that could not be made is tried again by its owner.
status create_on(const context& ctx, const caller& by, instance i, const member& owner, bool start);

/// A new instance with its snapshots, whose files the order `how` finds; it goes on to `to`. What
/// fails leaves nothing. Blocks.
status create_with_files(const context& ctx, const caller& by, instance i,
                         const std::vector<object>& kept, instances::orders::create how,
                         const member& to, bool start);

/// @errors errc::bad_request: `security.protection.delete`
status check_protection(const state_view& s, const instance& i);
/// What a deletion is refused for. @errors errc::bad_request
status check_deletion(const context& ctx, const state_view& s, const instance& i);
/// Its record goes, then its files go to the trash. Blocks.
status delete_instance(const context& ctx, const caller& by, const instance& i);

/// A running one gets what its record says by now. A change by which a device cannot come to it is
/// taken back; limits that it exceeds are kept.
status reach_running(const context& ctx, const caller& by, const instance& before,
                     const instance& written);

/// Which templates of its image are due at its next start.
void note_due_templates(const state_view& s, instance& i, const char* trigger);

}  // namespace muster::workflows
