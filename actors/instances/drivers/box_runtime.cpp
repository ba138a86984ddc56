#include "actors/instances/drivers/box_runtime.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/host/limits/cgroup_migration.hpp"
#include "actors/host/limits/user_ids.hpp"
#include "actors/host/process/box_client.hpp"
#include "storage/data_layout.hpp"

namespace muster::instances {

namespace {

constexpr std::chrono::seconds start_time_max{60};
constexpr std::chrono::seconds command_time_max{30};

}  // namespace

status box_runtime::run(const container& c, const box::request& command,
                        std::chrono::milliseconds deadline, int* exit_code) {
  auto done = box::run(command, deadline, -1, exit_code);
  processes_->forget(c.id);
  return done;
}

status box_runtime::start(const container& c) {
  prepare_cgroup_migration();
  const auto active = store_->activate_root(c);
  if (!active && active.error().code == errc::not_found)
    return fail(errc::refused, active.error().detail);
  MUSTER_TRY(active);
  reserve(c);
  return run(c, box::start{with_hanging_pools(c)}, start_time_max);
}

status box_runtime::stop(const container& c, bool force, int timeout_s) {
  const auto directory = container_directory(c.data_dir, c.id);
  if (force && !container_lock::take(directory, container_lock::when_held::refuse))
    processes_->kill(c.id);  // the lock's holder may be waiting for the instance to exit
  const auto began = std::chrono::steady_clock::now();
  const auto deadline = command_time_max + std::chrono::seconds(force ? 0 : timeout_s);
  // A stop is idempotent, so it is repeated if a signal has killed the helper process.
  constexpr int helpers_max = 3;
  constexpr int signal_code_base = 128;
  for (int helpers = 1;; ++helpers) {
    const auto elapsed = std::chrono::steady_clock::now() - began;
    const auto left_s = std::max<std::int64_t>(timeout_s - elapsed / std::chrono::seconds(1),
                                               std::min(timeout_s, 1));
    int exit_code = 0;
    auto stopped =
        run(c, box::stop{c, force, static_cast<std::uint32_t>(std::max<std::int64_t>(left_s, 0))},
            deadline, &exit_code);
    if (exit_code <= signal_code_base || helpers == helpers_max) return stopped;
  }
}

status box_runtime::freeze(const container& c, bool on) {
  return run(c, on ? box::request(box::freeze{c}) : box::unfreeze{c}, command_time_max);
}

status box_runtime::apply_devices(const container& c) {
  return run(c, box::apply_devices{c}, start_time_max);
}

status box_runtime::clean_up(const container& c) {
  return run(c, box::clean_up{c}, command_time_max);
}

result<pid_t> box_runtime::exec(const container& c, const exec_spec& what,
                                const host::child_io& io) const {
  auto target = c;
  target.config.clear();  // the helper lives as long as the command, and needs no configuration
  if (what.is_console) return box::spawn(box::console{target}, io);
  return box::spawn(
      box::exec{target, what.command, what.environment, what.cwd.empty() ? "/" : what.cwd, what.uid,
                what.gid, what.with_terminal, what.is_probe},
      io);
}

}  // namespace muster::instances
