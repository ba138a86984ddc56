#include "storage/disk/resource_lock.hpp"

#include <condition_variable>
#include <mutex>
#include <set>

namespace muster::storage {

namespace {

struct lock_table {
  std::mutex lock;
  std::condition_variable released;
  std::set<std::string> held;
};

lock_table& locked_resources() {
  static auto* const table = new lock_table;  // never destroyed: threads may outlive main
  return *table;
}

}  // namespace

resource_lock::resource_lock(std::string name, clock::time_point deadline) {
  auto& table = locked_resources();
  std::unique_lock guard(table.lock);
  const auto take = [&] { return table.held.insert(name).second; };
  if (deadline == clock::time_point::max())
    table.released.wait(guard, take);
  else if (!table.released.wait_until(guard, deadline, take))
    return;
  name_ = std::move(name);
}

void resource_lock::unlock() {
  if (name_.empty()) return;
  auto& table = locked_resources();
  const std::lock_guard guard(table.lock);
  table.held.erase(std::exchange(name_, {}));
  table.released.notify_all();
}

}  // namespace muster::storage
