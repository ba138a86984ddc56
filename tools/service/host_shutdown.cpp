#include "tools/service/host_shutdown.hpp"

#include "actors/instances/priorities.hpp"
#include "actors/instances/snapshots/vm_memory.hpp"
#include "actors/rpc/parallel.hpp"
#include "schemas/records.hpp"
#include "tools/log.hpp"

#include <algorithm>
#include <chrono>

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
std::string end_together(const instances::instance_drivers& drivers,
                         const std::vector<const instances::container*>& all,
                         clock::time_point until) {
  std::vector<status> ended(all.size(), ok());
  const auto end = [&](std::size_t at) {
    const auto& c = *all[at];
    if (value_in(c.config, "boot.host_shutdown_action") == "stateful-stop") {
      const auto saved = instances::vms::suspend_for_shutdown(drivers, c);
      if (saved) return;
      log_error("Instance " + c.shown_name +
                " is shut down without its memory: " + saved.error().detail);
    }
    const int patience = patience_with(c, until);
    const bool is_forced =
        patience == 0 || value_in(c.config, "boot.host_shutdown_action") == "force-stop";
    if (!is_forced && drivers.runtime_of(c).stop(c, false, patience)) return;
    if (drivers.runtime_of(c).stop(c, true, 0) || drivers.processes->pid_of(c.id) == 0) return;
    ended[at] = drivers.processes->kill_and_wait(c.id);
  };
  rpc::run_in_parallel("stop of instances", all.size(), at_once_max, [&] { return end; });
  std::string left;
  for (std::size_t at = 0; at < all.size(); ++at)
    if (!ended[at])
      left += (left.empty() ? "" : "; ") + all[at]->host_name + ": " + ended[at].error().detail;
  return left;
}

}  // namespace

status end_in_order(const instances::instance_drivers& drivers,
                    const std::vector<instances::container>& all) {
  std::vector<string_map> configs;
  for (const auto& c : all) configs.push_back(c.config);
  const auto until = clock::now() + whole_max;
  std::string left;
  for (const auto& indices : instances::stop_groups(configs)) {
    std::vector<const instances::container*> group;
    for (const auto n : indices) group.push_back(&all[n]);
    if (const auto more = end_together(drivers, group, until); !more.empty())
      left += (left.empty() ? "" : "; ") + more;
  }
  return left.empty() ? ok() : status(fail(errc::refused, "instances still run: " + left));
}

}  // namespace muster::tools
