#include "actors/drills/boot_check.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/host/process/detached_command.hpp"
#include "actors/host/qemu/agent_calls.hpp"
#include "actors/instances/applications/probes.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/nic_text.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/tasks.hpp"
#include "storage/threads/waits.hpp"

namespace muster::drills {

namespace {

std::optional<health_check> check_for(const string_map& config, const std::string& requested) {
  const auto health = value_in(config, "oci.healthcheck");
  for (const auto& text : {requested, value_in(config, "cluster.drill.check"),
                           health == "none" ? "" : health, value_in(config, "oci.readiness")})
    if (!text.empty()) return health_check_of({{"oci.healthcheck", text}});
  return std::nullopt;
}

/// QEMU also runs if the guest does not boot, so a VM has to show a sign of life.
status check_guest_is_up(const instances::container& copy) {
  for (const auto& n : copy.nics)
    if (!instances::lent_addresses(copy.data_dir, n.link).empty()) return ok();
  if (instances::vms::check_agent(copy, 1)) return ok();
  return fail(errc::refused, "the guest has neither started the agent nor requested an address");
}

std::string log_of_copy(const instances::container& copy, const std::string& name) {
  return instances::container_directory(copy.data_dir, copy.id) + "/" + name + ".log";
}

/// Keeps the end of the copy's logs as remarks, because the copy is about to be removed.
failure fail_with_logs(rehearsal& drill, const std::string& reason) {
  constexpr unsigned shown_bytes = 300;
  for (const std::string name : {"console", "check"}) {
    auto text = host::printable_tail(log_of_copy(drill.copy, name), shown_bytes);
    std::ranges::replace(text, '\n', ' ');
    text.erase(text.find_last_not_of(' ') + 1);
    if (!text.empty())
      drill.report.remarks.insert(drill.report.remarks.begin(), name + " output: " + text);
  }
  return fail(errc::refused, reason);
}

status run_check(const instances::instance_drivers& drivers, const instances::container& copy,
                 const health_check& check) {
  const storage::descriptor output(::open(log_of_copy(copy, "check").c_str(),
                                          O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC,
                                          0600));
  if (!copy.is_machine() || check.by == health_check::method::command)
    return instances::probe_health(drivers, copy, check, output.fd);
  if (copy.nics.empty())
    return fail(errc::refused, "the VM has no NIC on which a port could be checked");
  const auto& n = copy.nics.front();
  return instances::probe_address(instances::dhcp_server_of(copy.data_dir, n.link),
                                  instances::nic_text::format(n.ipv4), check);
}

/// Runs the check in a thread of its own, because a check of a port changes its thread's network
/// namespace.
status await_check(const rehearsal& drill, const instances::instance_drivers& drivers,
                   const health_check& check) {
  auto passed =
      storage::start_task("drill check", [&] { return run_check(drivers, drill.copy, check); });
  while (!passed.wait_for(std::chrono::milliseconds(500)))
    if (!drill.keep_going()) drivers.processes->kill(drill.copy.id);
  return passed.get();
}

}  // namespace

status boot_and_check(rehearsal& drill, const std::string& requested) {
  using namespace std::chrono_literals;
  constexpr auto stable_after = 3s;  // without a check, a container passes if it runs for this long
  const auto& copy = drill.copy;
  const auto drivers = instances::make_drivers(copy.data_dir);
  const auto timeout_s =
      units::number(value_in(copy.config, "cluster.drill.timeout")).value_or(120);
  auto check = check_for(copy.config, requested);
  if (!check)
    drill.report.remarks.emplace_back("only the boot was checked: set cluster.drill.check");
  const auto began = rpc::clock::now();
  if (const auto started = drivers.runtime_of(copy).start(copy); !started)
    return fail(errc::refused, "the copy did not start: " + started.error().detail);
  fault_point("drill.after_start");
  const auto started_at = rpc::clock::now();
  const auto deadline = started_at + std::chrono::seconds(timeout_s);
  for (;; storage::pause(250ms, "the copy to pass its check")) {
    const auto left_s =
        static_cast<std::uint64_t>(std::max<std::int64_t>(1, (deadline - rpc::clock::now()) / 1s));
    if (check && check->by == health_check::method::command) check->timeout_s = left_s;
    const auto passed = check               ? await_check(drill, drivers, *check)
                        : copy.is_machine() ? check_guest_is_up(copy)
                                            : ok();
    MUSTER_TRY(drill.keep_going());
    if (!drivers.processes->observe({copy.id})[copy.id].is_running)
      return fail_with_logs(drill, "the copy stopped by itself after its start");
    const auto now = rpc::clock::now();
    if (passed && drill.report.up_ms == 0)
      drill.report.up_ms = static_cast<std::uint64_t>((now - began) / 1ms);
    if (passed && (check || now - started_at >= stable_after)) return ok();
    if (!passed && now >= deadline)
      return fail_with_logs(drill, "the check did not pass within " + std::to_string(timeout_s) +
                                       " s: " + passed.error().detail);
  }
}

}  // namespace muster::drills
