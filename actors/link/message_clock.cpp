#include "actors/link/message_clock.hpp"

#include "schemas/basic/result.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/tasks.hpp"

#include <caf/policy/work_sharing.hpp>
#include <caf/scheduler/coordinator.hpp>

#include <algorithm>
#include <map>
#include <mutex>
#include <sys/timerfd.h>
#include <unistd.h>
#include <vector>

namespace muster::link {

namespace {

constexpr std::chrono::milliseconds exact_delay_max{100};
constexpr std::chrono::milliseconds slack{60};  ///< the default period of the Raft tick

/// Delivers delayed messages. Timeouts of requests stay with the clock of CAF's scheduler.
class message_clock final : public caf::detail::thread_safe_actor_clock {
public:
  explicit message_clock(caf::actor_clock& timeouts) : timeouts_(timeouts) {
    MUSTER_ENSURE(timer_.fd >= 0, "the actor system has a timer");
  }

  void start() {
    deliverer_ = storage::start_task("message clock", [this] {
      while (deliver_due_messages()) continue;
    });
  }

  void stop() {
    {
      const std::lock_guard guard(lock_);
      is_stopped_ = true;
      wake_at(now());
    }
    deliverer_.get();
    cancel_all();
  }

  void schedule_message(time_point due, caf::strong_actor_ptr receiver,
                        caf::mailbox_element_ptr content) override {
    const auto asked_at = now();
    due = std::clamp(due, asked_at, time_point::max() - slack);
    const auto latest = due - asked_at > exact_delay_max ? due + slack : due;
    const std::lock_guard guard(lock_);
    if (is_stopped_) return;
    messages_.emplace(due, delayed_message{latest, std::move(receiver), std::move(content)});
    if (latest < wakes_at_) wake_at(latest);
  }

  void cancel_all() override {
    decltype(messages_) dropped;  // outside the lock, because this may destroy an actor
    const std::lock_guard guard(lock_);
    dropped.swap(messages_);
  }

  void schedule_message(time_point due, caf::group target, caf::strong_actor_ptr sender,
                        caf::message content) override {
    timeouts_.schedule_message(due, std::move(target), std::move(sender), std::move(content));
  }
  void set_ordinary_timeout(time_point due, caf::abstract_actor* self, caf::atom_value type,
                            std::uint64_t id) override {
    timeouts_.set_ordinary_timeout(due, self, type, id);
  }
  void set_multi_timeout(time_point due, caf::abstract_actor* self, caf::atom_value type,
                         std::uint64_t id) override {
    timeouts_.set_multi_timeout(due, self, type, id);
  }
  void set_request_timeout(time_point due, caf::abstract_actor* self, caf::message_id id) override {
    timeouts_.set_request_timeout(due, self, id);
  }
  void cancel_ordinary_timeout(caf::abstract_actor* self, caf::atom_value type) override {
    timeouts_.cancel_ordinary_timeout(self, type);
  }
  void cancel_request_timeout(caf::abstract_actor* self, caf::message_id id) override {
    timeouts_.cancel_request_timeout(self, id);
  }
  void cancel_timeouts(caf::abstract_actor* self) override { timeouts_.cancel_timeouts(self); }

private:
  struct delayed_message {
    time_point latest;
    caf::strong_actor_ptr receiver;
    caf::mailbox_element_ptr content;
  };

  /// Needs the lock. Sets a delay instead of a time, which libfaketime would shift.
  void wake_at(time_point at) {
    wakes_at_ = at;
    const auto delay = std::max(at - now(), std::chrono::nanoseconds(1));  // 0 disarms the timer
    const auto seconds = std::chrono::floor<std::chrono::seconds>(delay);
    const itimerspec setting{{}, {seconds.count(), (delay - seconds).count()}};
    MUSTER_ENSURE(::timerfd_settime(timer_.fd, 0, &setting, nullptr) == 0,
                  "the timer of the actor system can be set");
  }

  /// Waits for the timer. Returns false after the stop.
  bool deliver_due_messages() {
    std::uint64_t expirations = 0;
    if (::read(timer_.fd, &expirations, sizeof expirations) < 0) return true;  // interrupted
    std::vector<delayed_message> due;
    {
      const std::lock_guard guard(lock_);
      if (is_stopped_) return false;
      const auto end = messages_.upper_bound(now());
      for (auto at = messages_.begin(); at != end; at = messages_.erase(at))
        due.push_back(std::move(at->second));
      wakes_at_ = time_point::max();
      auto next = wakes_at_;
      for (auto at = messages_.begin(); at != messages_.end() && at->first < next; ++at)
        next = std::min(next, at->second.latest);
      if (!messages_.empty()) wake_at(next);
    }
    for (auto& one : due) one.receiver->enqueue(std::move(one.content), nullptr);
    return true;
  }

  caf::actor_clock& timeouts_;
  const storage::descriptor timer_{::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)};
  std::mutex lock_;
  std::multimap<time_point, delayed_message> messages_;  ///< by the time when each is due
  time_point wakes_at_ = time_point::max();
  bool is_stopped_ = false;
  storage::task<> deliverer_;
};

class scheduler final : public caf::scheduler::coordinator<caf::policy::work_sharing> {
public:
  using coordinator::coordinator;

  static caf::actor_system::module* make(caf::actor_system& system, caf::detail::type_list<>) {
    return new scheduler(system);  // NOLINT(cppcoreguidelines-owning-memory): CAF owns a module
  }

protected:
  void start() override {
    clock_.start();
    coordinator::start();
  }
  void stop() override {
    clock_.stop();
    coordinator::stop();
  }
  caf::detail::thread_safe_actor_clock& clock() noexcept override { return clock_; }

private:
  message_clock clock_{coordinator::clock()};
};

}  // namespace

void load_scheduler_with_message_clock(caf::actor_system_config& config) {
  config.load<scheduler>();
}

}  // namespace muster::link
