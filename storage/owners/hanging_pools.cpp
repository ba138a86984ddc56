#include "storage/owners/hanging_pools.hpp"

#include "schemas/basic/log_lines.hpp"
#include "storage/data_layout.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/threads/shared_map.hpp"
#include "storage/threads/tasks.hpp"

#include <filesystem>
#include <map>

namespace muster::storage {

std::set<std::string> hanging_pools(const std::string& data_dir) {
  using probe = std::shared_ptr<task<>>;
  static auto& overdue = *new shared_map<std::string, probe>;  // by the pool's path; outlives main
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  overdue.erase_if([](const std::string&, const probe& one) { return one->has_ended(); });
  std::set<std::string> hanging;
  std::map<std::filesystem::path, probe> probes;
  std::error_code none;
  for (const auto& pool : std::filesystem::directory_iterator(data_dir + paths::pools, none)) {
    const auto& path = pool.path();
    if (overdue.find(path)) {
      hanging.insert(path.filename());
      continue;
    }
    probes[path] = std::make_shared<task<>>("probe of pool " + path.filename().string(),
                                            [path] { load_pool_mark(path); });
    probes[path]->detach();
  }
  for (const auto& [path, one] : probes) {
    if (one->wait_until(deadline)) continue;
    hanging.insert(path.filename());
    if (!overdue.update(path, [&one](probe& known) { return std::exchange(known, one); }))
      log_line(log_part::server, log_level::warning,
               "The storage pool " + path.filename().string() +
                   " does not answer: check its disks and the kernel log");
  }
  return hanging;
}

}  // namespace muster::storage
