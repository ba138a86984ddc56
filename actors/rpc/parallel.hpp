#pragma once
#include "storage/threads/tasks.hpp"

#include <algorithm>
#include <atomic>
#include <functional>
#include <thread>
#include <vector>

namespace muster::rpc {

inline std::size_t cpus() { return std::max(1U, std::thread::hardware_concurrency()); }

/// Runs `count` independent tasks on up to `threads_max` new threads, and waits for all. `begin` is
/// called for each thread and returns the function that runs a task by its index. An exception from
/// a task is rethrown here.
inline void run_in_parallel(const std::string& name, std::size_t count, std::size_t threads_max,
                            const std::function<std::function<void(std::size_t)>()>& begin) {
  std::atomic<std::size_t> next{0};
  std::vector<storage::task<>> threads;
  threads.reserve(std::min(threads_max, count));
  for (std::size_t n = 0; n < std::min(threads_max, count); ++n)
    threads.push_back(storage::start_task(name, [&] {
      const auto work = begin();
      for (auto i = next++; i < count; i = next++) work(i);
    }));
  for (auto& t : threads) t.get();
}

}  // namespace muster::rpc
