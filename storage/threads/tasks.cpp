#include "storage/threads/tasks.hpp"

#include "schemas/basic/log_lines.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <sys/prctl.h>

namespace muster::storage {

void name_thread(const std::string& name) { ::prctl(PR_SET_NAME, name.c_str()); }

void log_exception(const std::string& task_name, const std::exception_ptr& thrown) {
  const auto log = [&](const char* what) {
    log_line(log_part::server, log_level::error,
             "The task \"" + task_name + "\" has ended with an exception: " + what);
  };
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& e) {
    log(e.what());
  } catch (...) {
    log("its type is unknown");
  }
}

struct task_group::shared_state {
  struct queued_task {
    std::string name;
    std::function<void()> work;
  };

  std::string name;
  std::size_t running_max = 0;
  std::stop_source stop;
  std::mutex mutex;  ///< guards the fields below
  std::condition_variable idle;
  std::deque<queued_task> queue;
  std::size_t running = 0;

  /// Runs `next`, and then queued tasks until there are none.
  void serve(queued_task next) {
    name_thread(name);
    for (;;) {
      try {
        const listed_task listed(name, next.name);
        std::exchange(next.work, nullptr)();
      } catch (...) {
        log_exception(next.name, std::current_exception());
      }
      const std::lock_guard guard(mutex);
      if (queue.empty()) {
        if (--running == 0) idle.notify_all();
        return;
      }
      next = std::move(queue.front());
      queue.pop_front();
    }
  }
};

task_group::task_group(std::string name, std::size_t running_max)
    : state_(std::make_shared<shared_state>()) {
  state_->name = std::move(name);
  state_->running_max = running_max;
}

task_group::~task_group() { cancel(); }

void task_group::run(std::string name, std::function<void()> work) {
  shared_state::queued_task next{std::move(name), std::move(work)};
  const std::lock_guard guard(state_->mutex);
  if (state_->stop.stop_requested()) return;
  if (state_->running >= state_->running_max) return state_->queue.push_back(std::move(next));
  std::thread(&shared_state::serve, state_, std::move(next)).detach();
  ++state_->running;
}

void task_group::cancel() {
  state_->stop.request_stop();
  std::deque<shared_state::queued_task> discarded;  // destroyed after the mutex is released
  const std::lock_guard guard(state_->mutex);
  discarded.swap(state_->queue);
}

std::stop_token task_group::stop_token() const { return state_->stop.get_token(); }

bool task_group::wait_until_idle(clock::time_point deadline) {
  std::unique_lock guard(state_->mutex);
  return state_->idle.wait_until(guard, deadline, [this] { return state_->running == 0; });
}

}  // namespace muster::storage
