#include "actors/usage/recorder.hpp"

#include "actors/host/hardware.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/owners/hanging_pools.hpp"

#include <unistd.h>

namespace muster::usage {

recorder::recorder(const node::local_member& server, const instances::instance_drivers& drivers)
    : server_(server), drivers_(drivers), history_(server.data_dir() + paths::usage_history) {}

std::chrono::milliseconds recorder::reconcile() {
  constexpr std::uint64_t interval_ms = 10'000;
  constexpr std::uint64_t delay_min_ms = 1'000;
  const auto reading = read_host_counters();
  auto now = *current();
  if (last_reading_) {
    const auto total = static_cast<std::uint64_t>(::sysconf(_SC_NPROCESSORS_ONLN)) * 1'000'000;
    now.cpu = capacity{std::min(rates_between(*last_reading_, reading).cpu, total), total};
  }
  last_reading_ = reading;
  now.memory = {reading.totals.memory, host::look_at_memory().total};
  now.full_pools = find_full_pools(*server_.local_view(), server_.data_dir(),
                                   storage::hanging_pools(server_.data_dir()));
  if (const auto start_s = wall_ms() / 1000 / hour.step_s * hour.step_s; start_s != step_start_s_) {
    finish_step(reading, start_s, now);
    step_start_s_ = start_s;
  }
  const auto delay_ms =
      now.cpu ? std::max(interval_ms - (wall_ms() % interval_ms), delay_min_ms) : delay_min_ms;
  current_.publish(std::move(now));
  return std::chrono::milliseconds(delay_ms);
}

void recorder::finish_step(const counter_reading& host, std::uint64_t end_s, current_usage& now) {
  const auto before = std::exchange(baselines_, {});
  std::vector<point> points;
  const auto add_point = [&](const counter_reading& reading, pid_t pid) {
    const std::pair key{reading.totals.subject, pid};
    baselines_[key] = reading;
    if (!before.contains(key)) return false;
    points.push_back(rates_between(before.at(key), reading));
    points.back().time_s = end_s - hour.step_s;
    return true;
  };
  // On an overloaded host, the counter and the clock are read at different times.
  if (add_point(host, 0) && now.cpu)
    points.back().cpu = std::min(points.back().cpu, now.cpu->total);
  const auto s = server_.local_view();
  const auto hanging = storage::hanging_pools(server_.data_dir());
  now.instances.clear();
  for (const auto& i : s->referring<instance>(by_id(table::member, server_.self()))) {
    if (!hanging.empty() && hanging.contains(instances::pool_of(server_.data_dir(), i.head.id)))
      continue;
    const auto process =
        i.status == instance_status::stopped ? std::nullopt : drivers_.processes->use_of(i.head.id);
    if (process &&
        add_point(read_instance_counters(*s, i, *process, server_.data_dir()), process->pid))
      now.instances[key_of(i)] = points.back();
  }
  now.storage = read_local_storage(*s, server_.data_dir(), hanging);
  const auto store = [&]() -> status {
    MUSTER_TRY(storage::check_room(server_.data_dir(), points.size() * sizeof(point)));
    auto appended = history_.append(points);  // a full disk is a problem of its own
    reconcile::record_job({"record the usage"}, appended);
    return appended;
  };
  const auto stored = store();
  const auto problem =
      stored ? std::string() : "Usage is not being recorded: " + stored.error().detail;
  if (!stored && now.problem.empty()) log_line(log_part::server, log_level::warning, problem);
  now.problem = problem;
}

}  // namespace muster::usage
