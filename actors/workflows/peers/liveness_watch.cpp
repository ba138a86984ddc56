#include "actors/workflows/peers/liveness_watch.hpp"

#include <condition_variable>

namespace muster::workflows {

namespace {

constexpr auto liveness_poll_interval = std::chrono::seconds(1);
/// After this many consecutive polls that find a member offline, its requests are aborted.
constexpr int silent_polls_max = 10;

}  // namespace

liveness_watch::liveness_watch(std::function<std::set<member_id>()> online)
    : online_(std::move(online)), watch_([this](const std::stop_token& stop) {
        std::mutex pause;
        std::condition_variable_any ended;
        std::unique_lock guard(pause);
        while (!stop.stop_requested()) {
          ended.wait_for(guard, stop, liveness_poll_interval, [] { return false; });
          check_members();
        }
      }) {}

void liveness_watch::check_members() {
  const std::lock_guard guard(lock_);
  if (all_.empty()) return;
  const auto online = online_();
  for (auto& one : all_) {
    one.silent_polls = online.contains(one.of) ? 0 : one.silent_polls + 1;
    if (one.silent_polls >= silent_polls_max) one.give_up();
  }
}

liveness_guard::liveness_guard(liveness_watch& by, member_id of, std::function<void()> give_up)
    : by_(by) {
  const std::lock_guard guard(by_.lock_);
  at_ = by_.all_.insert(by_.all_.end(), {of, std::move(give_up)});
}

liveness_guard::~liveness_guard() {
  const std::lock_guard guard(by_.lock_);
  by_.all_.erase(at_);
}

}  // namespace muster::workflows
