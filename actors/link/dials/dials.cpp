#include "actors/link/dials/dials.hpp"

#include "schemas/basic/limits.hpp"

#include <algorithm>

namespace muster::link {

namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

constexpr auto place_time = 1s;
constexpr milliseconds first_pause = 50ms;
constexpr milliseconds pause_max = 1s;  // the longest retry delay while the peer is unreachable
constexpr milliseconds slow_pause_max = 8s;  // the longest retry delay while the peer is overloaded
constexpr milliseconds timeout_max = 30s;

milliseconds doubled(milliseconds first, int times, milliseconds most) {
  return std::min(first * (1 << std::min(times, 12)), most);
}

}  // namespace

std::optional<handshake_slots::time> handshake_slots::take(time now) {
  const std::lock_guard guard(lock_);
  const auto free = std::find_if(taken_until_.begin(), taken_until_.end(),
                                 [&](time until) { return until <= now; });
  if (free == taken_until_.end()) return std::nullopt;
  *free = now + place_time;
  return *free;
}

void handshake_slots::wait(std::function<void()> then) {
  const std::lock_guard guard(lock_);
  line_.push_back(std::move(then));
}

void handshake_slots::release(time until) {
  std::unique_lock guard(lock_);
  const auto mine = std::find(taken_until_.begin(), taken_until_.end(), until);
  if (mine == taken_until_.end()) return;
  *mine = {};
  if (line_.empty()) return;
  const auto next = std::move(line_.front());
  line_.pop_front();
  guard.unlock();
  next();
}

void dial_retries::failed(bool was_reached) {
  ++failed_;
  slow_ = was_reached ? slow_ + 1 : 0;
}

milliseconds dial_retries::handshake_timeout() const {
  return doubled(limits::dial_deadline, slow_, timeout_max);
}

milliseconds dial_retries::retry_delay(std::uint64_t random) const {
  const auto most =
      slow_ > 0 ? doubled(500ms, slow_, slow_pause_max) : doubled(first_pause, failed_, pause_max);
  return most / 2 + milliseconds(random % static_cast<std::uint64_t>(most.count() / 2 + 1));
}

}  // namespace muster::link
