#pragma once
#include "actors/workflows/calls.hpp"
#include "actors/workflows/context.hpp"

/// Tracks which members have an image's file, and the transfers to them.
namespace muster::workflows {

struct copies {
  std::size_t wanted = 0;
  std::size_t present = 0;
};
/// Counts an image's copies on online members.
copies count_copies(const context& ctx, const state_view& s, const std::set<member_id>& locations);
/// Returns how many copies of all images are missing on online members.
std::size_t missing_copies(const context& ctx, const state_view& s);

/// Returns the image transfers to this member.
calls::image_transfers incoming_transfers(const context& ctx);
using percents = std::map<std::string, std::uint64_t>;
using transfer_progress = std::map<std::string, percents>;
/// Returns the transfer progress on all online members: fingerprint → member → percent.
transfer_progress all_transfer_progress(const context& ctx, const state_view& s);

/// Waits until the image's file is on the required number of members, as far as they are online.
/// Gives up if there is no progress.
/// @param show receives the progress, and the final status if copies are still missing
void await_copies(const context& ctx, const std::string& fingerprint,
                  const std::function<void(const string_map&)>& show);
/// Waits a few seconds at most for this member's pending deletions of image files, and returns
/// whether they have finished.
bool await_local_deletions(const context& ctx);
/// Waits until every online member has deleted the file of an image whose record was just deleted.
void await_file_deleted(const context& ctx);

}  // namespace muster::workflows
