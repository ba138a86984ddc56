#include "tools/service/host_shutdown.hpp"

#include "actors/instances/boot/priorities.hpp"
#include "schemas/records.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <mutex>
#include <thread>

namespace muster::tools {

namespace {

constexpr std::size_t at_once_max = 16;
constexpr std::chrono::seconds whole_max(480);  ///< muster-containers.service waits 540 s
using clock = std::chrono::steady_clock;

/// Those behind it get as much at least.
int patience_with(const instances::container& c, clock::time_point until) {
  const auto left = std::chrono::duration_cast<std::chrono::seconds>(until - clock::now()).count();
  return std::min(instances::shutdown_patience_s(c.config),
                  static_cast<int>(std::max<long>(left / 2, 0)));
}

/// @returns why some still run
std::string end_together(instances::instance_driver& driver,
                         const std::vector<const instances::container*>& all,
                         clock::time_point until) {
  std::mutex lock;
  std::string left;
  std::atomic<std::size_t> next{0};
  std::vector<std::thread> ending;
  for (std::size_t i = 0; i < std::min(all.size(), at_once_max); ++i)
    ending.emplace_back([&] {
      for (std::size_t at = next++; at < all.size(); at = next++) {
        const auto& c = *all[at];
        const int patience = patience_with(c, until);
        const bool is_forced =
            patience == 0 || value_in(c.config, "boot.host_shutdown_action") == "force-stop";
        if (!is_forced && driver.stop(c, false, patience)) continue;
        if (driver.stop(c, true, 0) || driver.pid_of(c.id) == 0) continue;
        const auto ended = driver.kill_and_wait(c.id);
        const std::lock_guard guard(lock);
        if (!ended) left += (left.empty() ? "" : "; ") + c.host_name + ": " + ended.error().detail;
      }
    });
  for (auto& t : ending) t.join();
  return left;
}

}  // namespace

status end_in_order(instances::instance_driver& driver,
                    const std::vector<instances::container>& all) {
  std::vector<string_map> configs;
  for (const auto& c : all) configs.push_back(c.config);
  const auto until = clock::now() + whole_max;
  std::string left;
  for (const auto& indices : instances::stop_groups(configs)) {
    std::vector<const instances::container*> group;
    for (const auto n : indices) group.push_back(&all[n]);
    if (const auto more = end_together(driver, group, until); !more.empty())
      left += (left.empty() ? "" : "; ") + more;
  }
  return left.empty() ? ok() : status(fail(errc::refused, "instances still run: " + left));
}

}  // namespace muster::tools
