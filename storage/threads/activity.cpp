#include "storage/threads/activity.hpp"

#include "schemas/basic/log_lines.hpp"

#include <algorithm>
#include <array>
#include <list>
#include <mutex>
#include <set>
#include <sys/prctl.h>

namespace muster::storage {

struct listed_task::entry {
  using clock = std::chrono::steady_clock;

  std::string group;
  std::string name;
  clock::time_point began = clock::now();
  std::list<entry*>::iterator position{};
  std::mutex mutex{};  ///< guards the fields below, which only the task's own thread changes
  std::string awaited{};
  clock::time_point waiting_since{};
};

namespace {

struct task_list {
  std::mutex mutex;
  std::list<listed_task::entry*> entries;
  std::set<std::string> broken_rules;
};

task_list& listed_tasks() {
  static auto* const all = new task_list;  // never destroyed: threads may outlive main
  return *all;
}

std::string thread_name() {
  std::array<char, 16> name{};
  ::prctl(PR_GET_NAME, name.data());
  return name.data();
}

thread_local listed_task::entry* task_of_thread = nullptr;
thread_local bool thread_serves_mailbox = false;

}  // namespace

std::vector<task_status> running_tasks() {
  using std::chrono::duration_cast;
  using std::chrono::milliseconds;
  auto& all = listed_tasks();
  std::vector<task_status> found;
  const std::lock_guard guard(all.mutex);
  found.reserve(all.entries.size());
  for (auto* one : all.entries) {
    const std::lock_guard entry_guard(one->mutex);
    const auto now = listed_task::entry::clock::now();
    const auto waiting_since = one->awaited.empty() ? now : one->waiting_since;
    found.push_back({one->group, one->name, duration_cast<milliseconds>(now - one->began),
                     one->awaited, duration_cast<milliseconds>(now - waiting_since)});
  }
  return found;
}

listed_task::listed_task(std::string group, std::string name)
    : entry_(std::make_unique<entry>()), outer_(std::exchange(task_of_thread, entry_.get())) {
  entry_->group = std::move(group);
  entry_->name = std::move(name);
  auto& all = listed_tasks();
  const std::lock_guard guard(all.mutex);
  entry_->position = all.entries.insert(all.entries.end(), entry_.get());
}

listed_task::~listed_task() {
  task_of_thread = outer_;
  auto& all = listed_tasks();
  const std::lock_guard guard(all.mutex);
  all.entries.erase(entry_->position);
}

awaiting::awaiting(std::string_view what) {
  if (thread_serves_mailbox)
    report_broken_rule("the actor in thread \"" + thread_name() + "\" waits for " +
                       std::string(what));
  if (!task_of_thread || !task_of_thread->awaited.empty()) return;
  outermost_of_ = task_of_thread;
  const std::lock_guard guard(outermost_of_->mutex);
  outermost_of_->awaited = what;
  outermost_of_->waiting_since = listed_task::entry::clock::now();
}

awaiting::~awaiting() {
  if (!outermost_of_) return;
  const std::lock_guard guard(outermost_of_->mutex);
  outermost_of_->awaited.clear();
}

void set_serves_mailbox(bool serves) { thread_serves_mailbox = serves; }

void report_broken_rule(const std::string& text) {
  constexpr std::size_t reports_max = 100;
  {
    auto& all = listed_tasks();
    const std::lock_guard guard(all.mutex);
    if (all.broken_rules.size() >= reports_max || !all.broken_rules.insert(text).second) return;
  }
  log_line(log_part::server, log_level::error,
           "Concurrency rule broken: " + text + ". Report this as a fault of muster");
}

}  // namespace muster::storage
