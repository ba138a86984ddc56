#include "actors/workflows/peers/heard_while.hpp"

#include <condition_variable>

namespace muster::workflows {

namespace {

constexpr auto heard_every = std::chrono::seconds(1);
constexpr int looks_silent_max = 10;  ///< then its session counts as lost for good

}  // namespace

hearing::hearing(std::function<std::set<member_id>()> online)
    : online_(std::move(online)), watch_([this](const std::stop_token& stop) {
        std::mutex pause;
        std::condition_variable_any ended;
        std::unique_lock guard(pause);
        while (!stop.stop_requested()) {
          ended.wait_for(guard, stop, heard_every, [] { return false; });
          look();
        }
      }) {}

void hearing::look() {
  const std::lock_guard guard(lock_);
  if (all_.empty()) return;
  const auto online = online_();
  for (auto& one : all_) {
    one.looks_silent = online.contains(one.of) ? 0 : one.looks_silent + 1;
    if (one.looks_silent >= looks_silent_max) one.give_up();
  }
}

heard_while::heard_while(hearing& by, member_id of, std::function<void()> give_up) : by_(by) {
  const std::lock_guard guard(by_.lock_);
  at_ = by_.all_.insert(by_.all_.end(), {of, std::move(give_up)});
}

heard_while::~heard_while() {
  const std::lock_guard guard(by_.lock_);
  by_.all_.erase(at_);
}

}  // namespace muster::workflows
