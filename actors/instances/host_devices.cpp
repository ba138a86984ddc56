#include "actors/instances/host_devices.hpp"

#include "actors/host/device_survey.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/instances/cpu_probe_cache.hpp"
#include "actors/state/device_claims.hpp"
#include "actors/state/device_pool.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/shared_map.hpp"

#include <filesystem>
#include <sys/stat.h>

namespace muster::instances {

namespace {

failure not_an_active_member() {
  return fail(errc::unavailable, "this server is not currently an active cluster member");
}

/// Returns the host's devices. The unclaimed devices that `starting` selects are probed, so that
/// the instance gets a device that is really free.
std::vector<host_device> survey_devices(const state_view& s, member_id self,
                                        const device_request& starting) {
  const host::device_survey survey;
  auto all = survey.devices();
  if (starting.devices.empty()) return all;
  const auto users = s.referring<instance>(by_id(table::member, self));
  for (auto& one : all)
    if (std::ranges::any_of(starting.devices,
                            [&](const auto& named) { return selects(named.second, one); }) &&
        std::ranges::none_of(
            users, [&](const instance& user) { return user.claims.contains(one.address); }))
      one.host_use = starting.is_exclusive ? survey.probe_any_use(one) : survey.probe_host_use(one);
  return all;
}

/// Returns whether QEMU, which runs without root privileges, may open /dev/kvm.
bool may_vms_open_kvm() {
  struct stat node{};
  return ::stat("/dev/kvm", &node) == 0 && (node.st_mode & (S_IWGRP | S_IWOTH)) != 0;
}

/// Returns the processor that KVM offers. A successful probe is cached until QEMU is replaced.
/// After a failure, `last` stays in force, so that the baseline does not rise above what this
/// member supports.
host_cpu survey_cpu(const instances_settings& with, const host_cpu& last) {
  static storage::shared_map<std::filesystem::file_time_type, cpu_probe_cache> known;
  std::error_code missing;
  const auto installed = std::filesystem::last_write_time(vms::qemu_program, missing);
  if (missing || !may_vms_open_kvm() || !vms::check_qemu()) return {};
  auto cache = known.get(installed);
  if (!cache.is_probe_due(with.now())) return cache.cpu().value_or(last);
  const auto text = box::output_of(box::probe_cpu{"kvm"}, std::chrono::seconds(30));
  const auto json = text ? json_object::parse(*text) : text.error();
  host_cpu cpu;
  if (json)
    cpu = {json->text("vendor"), json->list("flags").value_or(cpu.flags),
           json->map("models").value_or(cpu.models)};
  else if (!cache.was_probed())
    with.log("Cannot find out which CPUs KVM offers: " + json.error().detail);
  cache.record(json ? std::optional(cpu) : std::nullopt, with.now());
  known.put(installed, cache);
  return json ? cpu : last;
}

/// An older survey must not overwrite a newer survey, nor the survey that a start is about to use.
storage::resource_lock lock_device_report(const instances_settings& with) {
  return {storage::lock_kind::device_report, with.data_dir, storage::program_lock_timeout};
}

status report_devices(const instances_settings& with, const device_request& starting = {}) {
  const auto me = with.acting();
  if (!me) return not_an_active_member();
  device_report report{{}, survey_devices(*me->view, me->self, starting)};
  report.head.id = {me->self.value};
  const auto last = me->view->row<device_report>({}, report.head.id).value_or(device_report{});
  report.cpu = survey_cpu(with, last.cpu);
  if (last.devices == report.devices && last.cpu == report.cpu) return ok();
  const auto written = with.write(report_host{report}, {}, "devices");
  return written ? ok() : status(written.error());
}

}  // namespace

status acquire_host_devices(const instances_settings& with, instance& row, bool is_running) {
  auto me = with.acting();
  if (!me) return not_an_active_member();
  if (row.claims.empty() && device_request_of(*me->view, row).devices.empty()) return ok();
  if (is_running && (!is_machine(row) || state::claims_while_running(*me->view, row) == row.claims))
    return ok();
  if (!supports(*me->view, feature::host_devices))
    return fail(errc::unavailable,
                "Members of an earlier version do not support host devices: upgrade them first");
  const auto refusal = "Cannot attach the devices of " + in_quotes(row.name) + " on " +
                       in_quotes(me->view->row<member>({}, {me->self.value})->name) + ": ";
  const auto alone = lock_device_report(with);
  MUSTER_TRY(alone);
  MUSTER_TRY(
      report_devices(with, is_running ? device_request{} : device_request_of(*me->view, row)));
  if (is_machine(row))
    if (const auto claimed =
            with.write(claim_devices{key_of(row), row.generation, is_running}, {}, "devices");
        !claimed)
      return fail(claimed.error().code, refusal + claimed.error().detail);
  me = with.acting();
  if (!me) return not_an_active_member();
  row.claims = me->view->row<instance>(row.head.project, row.head.id).value_or(instance{}).claims;
  const auto why = is_machine(row) ? ""
                                   : state::device_obstacle(*me->view, row, me->self,
                                                            state::device_usage::current);
  return why.empty() ? ok() : fail(errc::refused, refusal + why);
}

std::chrono::milliseconds device_reporter::reconcile() {
  constexpr std::chrono::seconds poll_period{1};
  // Mounts and interfaces change without an event.
  constexpr std::chrono::seconds survey_period{30};
  const auto me = with_.acting();
  if (!me || !supports(*me->view, feature::host_devices)) return poll_period;
  const std::tuple current(me->cluster, me->self, host::device_event_count());
  const auto alone = lock_device_report(with_);
  if (!alone) return poll_period;
  // A report that cannot be written, for lack of a quorum, is repeated at the next call.
  if ((current != reported_for_ || with_.now() >= due_at_) && report_devices(with_)) {
    reported_for_ = current;
    due_at_ = with_.now() + survey_period;
  }
  return poll_period;
}

}  // namespace muster::instances
