#include "actors/rpc/liveness_watch.hpp"

#include "storage/threads/waits.hpp"

namespace muster::rpc {

namespace {

constexpr auto liveness_poll_interval = std::chrono::seconds(1);
/// After this many consecutive polls that find a member offline, its requests are aborted.
constexpr int silent_polls_max = 10;

}  // namespace

liveness_watch::liveness_watch(std::function<std::set<member_id>()> online)
    : online_(std::move(online)),
      watch_("watch of called members", [this](const std::stop_token& stop) {
        while (storage::pause(liveness_poll_interval, "the next check", stop)) check_members();
      }) {}

void liveness_watch::check_members() {
  if (all_.copy().empty()) return;
  const auto online = online_();
  all_.for_each([&](const void*, const waiting& one) {
    one.silent_polls = online.contains(one.of) ? 0 : one.silent_polls + 1;
    if (one.silent_polls >= silent_polls_max) one.give_up();
  });
}

liveness_guard::liveness_guard(liveness_watch& by, member_id of, std::function<void()> give_up)
    : by_(by) {
  by_.all_.put(this, {of, std::move(give_up)});
}

liveness_guard::~liveness_guard() { by_.all_.erase(this); }

}  // namespace muster::rpc
