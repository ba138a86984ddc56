#include "actors/images/image_refresher.hpp"

#include "actors/raft/guarded.hpp"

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
    if (seen != std::chrono::steady_clock::time_point{} && seen + period > with->now()) continue;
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
      if ((i.auto_update && !i.origin.server.empty()) || !i.followers.empty())
        all.push_back(std::move(i));
  if (!all.empty() && start_update(self, with, std::move(all))) return;
  for (auto& one : std::exchange(state.waiting, {})) one.deliver(true);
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

}  // namespace muster::workflows
