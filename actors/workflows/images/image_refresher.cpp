#include "actors/workflows/images/image_refresher.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/workflows/completion_guard.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/periodic.hpp"
#include "storage/owners/settled_clock.hpp"

#include <caf/send.hpp>

namespace muster::workflows {

namespace {

using refresher_pointer = refresher_handle::stateful_pointer<refresher_state>;
using settings_pointer = std::shared_ptr<const refresher_settings>;

bool start_update(refresher_pointer self, const settings_pointer& with, std::vector<image> all) {
  self->state.is_busy = with->update(
      std::move(all), [to = refresher_handle(self)] { caf::anon_send(to, images_updated{}); });
  return self->state.is_busy;
}

/// Starts the image updates that are due, and deletes unused images. The deletion happens even
/// while an update runs.
void start_due_updates(refresher_pointer self, const settings_pointer& with) {
  if (!with->leads()) return;
  std::vector<image> unused;
  std::vector<image> due;
  for (auto& i : with->all()) {
    if (with->is_unused(i)) {
      unused.push_back(std::move(i));
      continue;
    }
    const auto period = with->period(i);
    if (self->state.is_busy || period == period.zero()) continue;
    auto& seen = self->state.seen[key_of(i)];
    if (seen != clock::time_point{} && seen + period > with->now()) continue;
    seen = with->now();
    due.push_back(std::move(i));
  }
  if (!unused.empty()) with->remove(std::move(unused));
  if (!due.empty()) start_update(self, with, std::move(due));
}

/// Starts one update for all waiting requests, so that each request is answered by an update that
/// began after the request arrived.
void update_all(refresher_pointer self, const settings_pointer& with) {
  auto& state = self->state;
  if (state.is_busy || state.next.empty()) return;
  state.waiting = std::exchange(state.next, {});
  std::vector<image> all;
  if (with->leads())
    for (auto& i : with->all())
      if (i.auto_update && !i.origin.server.empty()) all.push_back(std::move(i));
  if (!all.empty() && start_update(self, with, std::move(all))) return;
  for (auto& one : std::exchange(state.waiting, {})) one.deliver(true);
}

const caller nobody{{"", "tls", "@"}, ""};

/// Replaces the images with newer versions, as long as this member leads.
status update(const context& ctx, const std::vector<image>& all, node::operations::handle& h) {
  for (const auto& i : all) {
    const auto running = ctx.server().now();
    if (!running || (*running)->board().raft.now != raft::role::leader) break;
    if (!ctx.server().local_view()->row<image>(i.head.project, i.head.id)) continue;
    const auto done = refresh_image(ctx, nobody, i, h);
    if (done) continue;
    const auto text =
        "image " + i.fingerprint.substr(0, 12) + " could not be updated: " + done.error().detail;
    ctx.log("warning", text);
    (void)ctx
        .submit(internal_caller("image update"),
                raise_warning{image_update_failed, {}, key_of(i), text, severity::low})
        .ok();
  }
  return ok();
}

}  // namespace

refresher_handle::behavior_type image_refresher(refresher_pointer self, refresher_settings with) {
  raft::stop_on_exception(self, "image refresher", with.stop);
  const auto all = std::make_shared<const refresher_settings>(std::move(with));
  return {[=](check_images) { start_due_updates(self, all); },
          [=](update_images) {
            auto promise = self->make_response_promise<bool>();
            self->state.next.push_back(promise);
            update_all(self, all);
            return promise;
          },
          [=](images_updated) {
            self->state.is_busy = false;
            for (auto& one : std::exchange(self->state.waiting, {})) one.deliver(true);
            update_all(self, all);
          }};
}

refresher_settings make_refresher_settings(const context& ctx, raft::stop_member stop) {
  refresher_settings with;
  with.leads = [&ctx] { return is_leader_with_quorum(ctx); };
  with.all = [&ctx] { return ctx.server().local_view()->all<image>(); };
  with.is_unused = [&ctx](const image& i) {
    return i.cached && workflows::is_unused(*ctx.server().local_view(), i,
                                            storage::settled_ms(ctx.server().data_dir()));
  };
  with.period = [&ctx](const image& i) {
    const bool is_watched = i.auto_update && !i.origin.server.empty();
    return std::chrono::hours(is_watched ? update_hours(*ctx.server().local_view(), i.head.project)
                                         : 0);
  };
  with.remove = [&ctx](const std::vector<image>& all) {
    (void)ctx
        .begin(ctx.new_operation("Removing unused images"),
               [&ctx, all](node::operations::handle&) {
                 for (const auto& i : all)
                   (void)ctx.submit(nobody, erase_object{key_of(i), i.head.modified}).ok();
                 return ok();
               })
        .ok();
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
