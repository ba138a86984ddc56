#pragma once
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

/// Records what the threads of this process are doing, and checks that actors do not wait.
namespace muster::storage {

struct task_status {
  std::string group;  ///< empty for a task that belongs to no group
  std::string name;
  std::chrono::milliseconds age{};
  std::string awaited;  ///< empty if the task is not waiting
  std::chrono::milliseconds waited{};
};

/// Returns the tasks that are running, the oldest first.
std::vector<task_status> running_tasks();

/// Lists the calling thread in `running_tasks` while the object exists.
class listed_task {
public:
  listed_task(std::string group, std::string name);
  listed_task(const listed_task&) = delete;
  listed_task& operator=(const listed_task&) = delete;
  ~listed_task();

  struct entry;

private:
  std::unique_ptr<entry> entry_;
  entry* outer_;
};

/// Declares that the calling thread waits for something while the object exists. A thread that
/// serves a mailbox must not wait, and is reported with `report_broken_rule`.
class awaiting {
public:
  /// @param what completes the phrase "waiting for", such as "a Raft write"
  explicit awaiting(std::string_view what);
  awaiting(const awaiting&) = delete;
  awaiting& operator=(const awaiting&) = delete;
  ~awaiting();

private:
  listed_task::entry* outermost_of_ = nullptr;  ///< null if an outer wait describes the task
};

/// Declares whether the calling thread runs the message handlers of actors.
void set_serves_mailbox(bool serves);

/// Logs the violation of a concurrency rule as an error, once for each text. The tests fail if a
/// server has logged such a line.
void report_broken_rule(const std::string& text);

}  // namespace muster::storage
