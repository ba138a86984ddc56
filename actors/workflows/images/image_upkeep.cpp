#include "actors/workflows/images/image_upkeep.hpp"

#include "actors/node/runtime.hpp"
#include "actors/workflows/completion_guard.hpp"
#include "actors/workflows/images/image_followers.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/owners/settled_clock.hpp"

namespace muster::workflows {

namespace {

const caller nobody{{"", "tls", "@"}, ""};

/// Replaces the images with newer versions, as long as this member leads.
status update(const context& ctx, const std::vector<image>& all, node::operations::handle& h) {
  for (const auto& i : all) {
    const auto running = ctx.server().now();
    if (!running || (*running)->board().raft.now != raft::role::leader) break;
    const auto now = ctx.server().local_view()->row<image>(i.head.project, i.head.id);
    if (!now) continue;
    const auto done = refresh_image(ctx, nobody, *now, h, true);
    if (done) continue;
    const auto text =
        "image " + i.fingerprint.substr(0, 12) + " could not be updated: " + done.error().detail;
    ctx.log("warning", text);
    ignore_error(
        ctx.submit(
            internal_caller("image update"),
            raise_warning{warning_type::image_update_failed, {}, key_of(i), text, severity::low}),
        "the log has the same text");
  }
  return ok();
}

}  // namespace

refresher_settings make_refresher_settings(const context& ctx, raft::stop_member stop) {
  refresher_settings with;
  with.leads = [&ctx] { return is_leader_with_quorum(ctx); };
  with.all = [&ctx] { return ctx.server().local_view()->all<image>(); };
  with.is_unused = [&ctx](const image& i) {
    return i.cached && workflows::is_unused(*ctx.server().local_view(), i,
                                            storage::settled_ms(ctx.server().data_dir()));
  };
  with.period = [&ctx](const image& i) {
    const bool is_watched =
        has_automatic_updates(i) && (!i.origin.server.empty() || !i.followers.empty());
    return std::chrono::hours(is_watched ? update_hours(*ctx.server().local_view(), i.head.project)
                                         : 0);
  };
  with.remove = [&ctx](const std::vector<image>& all) {
    ignore_error(ctx.begin(ctx.new_operation("Removing unused images"),
                           [&ctx, all](node::operations::handle&) {
                             for (const auto& i : all)
                               ignore_error(
                                   ctx.submit(nobody, erase_object{key_of(i), i.head.modified}),
                                   "the next pass removes the image if it is still unused");
                             return ok();
                           }),
                 "the next pass finds the unused images again");
  };
  with.update = [&ctx](const std::vector<image>& all, const std::function<void()>& then) {
    return ctx
        .begin(ctx.new_operation("Updating images"),
               [&ctx, all, then](node::operations::handle& h) {
                 const completion_guard waits([then](const status&) { then(); });
                 return update(ctx, all, h);
               })
        .ok();
  };
  with.stop = std::move(stop);
  return with;
}

}  // namespace muster::workflows
