#pragma once
#include "storage/threads/activity.hpp"

#include <functional>
#include <future>
#include <optional>
#include <stop_token>
#include <thread>
#include <type_traits>

/// Runs work in the background. `running_tasks` lists all such work by name. Cancellation is a
/// request: work that accepts a `std::stop_token` ends when it sees the request.
namespace muster::storage {

/// Gives the calling thread a name for `top` and debuggers. Linux keeps the first 15 bytes.
void name_thread(const std::string& name);
/// Logs the exception that has ended a task, whose result may never be read.
void log_exception(const std::string& task_name, const std::exception_ptr& thrown);

/// A group of one task, whose result its owner awaits. The task has a new thread, so the work may
/// change the thread's namespaces. The destructor cancels the task and waits for its end.
template <class Result = void>
class task {
public:
  using clock = std::chrono::steady_clock;

  task() = default;
  /// Throws std::system_error if no thread can be started.
  template <class Work>
  task(std::string name, Work work) : name_(std::move(name)) {
    std::promise<Result> promise;
    result_ = promise.get_future();
    thread_ = std::jthread([name = name_, work = std::move(work),
                            promise = std::move(promise)](const std::stop_token& stop) mutable {
      name_thread(name);
      const listed_task listed({}, name);
      try {
        if constexpr (std::is_void_v<Result>) {
          run(work, stop);
          promise.set_value();
        } else {
          promise.set_value(run(work, stop));
        }
      } catch (...) {
        log_exception(name, std::current_exception());
        promise.set_exception(std::current_exception());
      }
    });
  }

  /// Returns whether the object has a task whose result has not been taken.
  [[nodiscard]] bool valid() const { return result_.valid(); }
  [[nodiscard]] bool has_ended() const {
    return result_.wait_for(clock::duration::zero()) == std::future_status::ready;
  }
  /// Returns whether the task has ended by the deadline.
  [[nodiscard]] bool wait_until(clock::time_point deadline) const {
    if (has_ended()) return true;
    const awaiting waits("the task \"" + name_ + "\"");
    return result_.wait_until(deadline) == std::future_status::ready;
  }
  [[nodiscard]] bool wait_for(clock::duration timeout) const {
    return wait_until(clock::now() + timeout);
  }
  /// Waits for the task, which must have deadlines of its own. Returns the task's result, or throws
  /// its exception.
  Result get() {
    std::optional<awaiting> waits;
    if (!has_ended()) waits.emplace("the task \"" + name_ + "\"");
    if (thread_.joinable()) thread_.join();
    return result_.get();
  }
  void cancel() { thread_.request_stop(); }
  /// Lets the task outlive this object, for work that may hang in the kernel or that nobody needs
  /// to await. Such work must own all its data.
  void detach() { thread_.detach(); }

private:
  template <class Work>
  static Result run(Work& work, const std::stop_token& stop) {
    if constexpr (std::is_invocable_v<Work&, const std::stop_token&>)
      return work(stop);
    else
      return work();
  }

  std::string name_;
  std::future<Result> result_;
  std::jthread thread_;
};

/// Starts `work`, which may accept a `std::stop_token`.
template <class Work>
[[nodiscard]] auto start_task(std::string name, Work work) {
  if constexpr (std::is_invocable_v<Work&, const std::stop_token&>)
    return task<std::invoke_result_t<Work&, const std::stop_token&>>(std::move(name),
                                                                     std::move(work));
  else
    return task<std::invoke_result_t<Work&>>(std::move(name), std::move(work));
}

/// Runs up to a limit of tasks at once, and further tasks in the order of their arrival. A queued
/// task takes over the thread of an earlier task. Thread-safe.
class task_group {
public:
  using clock = std::chrono::steady_clock;

  task_group(std::string name, std::size_t running_max);
  task_group(const task_group&) = delete;
  task_group& operator=(const task_group&) = delete;
  /// Cancels the group, but does not wait, because a task may hang. An owner whose tasks refer to
  /// its data calls `wait_until_idle` first.
  ~task_group();

  /// Starts or queues the work. Does nothing after `cancel`. Throws std::system_error if no thread
  /// can be started.
  void run(std::string name, std::function<void()> work);
  /// Discards the queued tasks, and asks the running tasks to end.
  void cancel();
  [[nodiscard]] std::stop_token stop_token() const;
  /// Returns whether all tasks have ended by the deadline.
  bool wait_until_idle(clock::time_point deadline);

private:
  struct shared_state;
  std::shared_ptr<shared_state> state_;
};

}  // namespace muster::storage
