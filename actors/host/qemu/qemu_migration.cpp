#include "actors/host/qemu/qemu_migration.hpp"

#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

namespace muster::instances::vms {

namespace {

using namespace std::chrono_literals;
constexpr const char* mirror_job = "mirror";
constexpr auto copy_time_max = 24h;
/// How many times the size of the VM's memory may be sent before the live move is aborted.
constexpr std::int64_t memory_passes_max = 50;
constexpr auto copy_silence_max = 60s;

/// Detects that a progress counter has not changed for too long.
class stall_detector {
public:
  status check(std::int64_t now) {
    const auto at = std::chrono::steady_clock::now();
    if (std::exchange(last_, now) != now) since_ = at;
    return at - since_ < copy_silence_max
               ? ok()
               : fail(errc::timed_out, "timed out: the copy of the VM makes no progress");
  }

private:
  std::int64_t last_ = -1;
  std::chrono::steady_clock::time_point since_;
};

/// Returns the QEMU job that mirrors the node.
/// @errors errc::not_found: there is no such job
result<json_object> query_mirror_job(qmp& of, const std::string& node) {
  const auto all = of.query("query-jobs");
  MUSTER_TRY(all);
  for (const auto& job : list_of(all))
    if (job.text("id") == job_of(node)) return job;
  return fail(errc::not_found, "the QEMU job that copies the VM's disk no longer exists");
}

result<bool> has_mirror_status(const result<json_object>& job, const char* wanted) {
  MUSTER_TRY(job);
  if (job->has("error"))
    return fail(errc::refused, "failed to copy the VM's disk: " + job->text("error"));
  return job->text("status") == wanted;
}

status wait_for_job(qmp& to, const std::string& node, const char* wanted,
                    const progress& keep_going) {
  stall_detector copied;
  const auto is_reached = [&]() -> result<bool> {
    const auto job = query_mirror_job(to, node);
    auto is_so = has_mirror_status(job, wanted);
    if (!is_so || *is_so) return is_so;
    MUSTER_TRY(copied.check(job->number("current-progress")));
    MUSTER_TRY(keep_going());
    return false;
  };
  return wait_until(is_reached, copy_time_max, "copying the VM's disk timed out after one day");
}

/// Pauses an emulated VM that has huge pages or hot-plugged memory modules. During a live
/// migration, QEMU 7.2 misses writes to memory blocks whose size is a multiple of 256 KiB, as
/// theirs is: see `arguments_for`.
status stop_if_writes_are_missed(qmp& of) {
  const auto kvm = of.query("query-kvm");
  const auto modules = kvm ? of.query("query-memory-devices") : kvm;
  MUSTER_TRY(modules);
  const auto sizes = of.query("query-memory-size-summary");
  MUSTER_TRY(sizes);
  const bool has_any =
      !list_of(modules).empty() || sizes->object("return").number("base-memory") % (256 << 10) == 0;
  return has_any && !kvm->object("return").flag("enabled") ? of.execute("stop") : ok();
}

status wait_for_memory(qmp& of, const char* wanted, const progress& keep_going) {
  stall_detector sent;
  return wait_until(
      [&]() -> result<bool> {
        const auto answer = of.query("query-migrate");
        MUSTER_TRY(answer);
        const auto now = answer->object("return");
        if (now.text("status") == wanted) return true;
        if (now.text("status") == "failed" || now.text("status") == "cancelled")
          return fail(errc::refused,
                      "failed to copy the VM's memory: " + now.text("error-desc", "cancelled"));
        const auto ram = now.object("ram");
        if (ram.number("transferred") > ram.number("total") * memory_passes_max)
          return fail(errc::timed_out, "the VM changes its memory faster than it can be copied");
        MUSTER_TRY(sent.check(ram.number("transferred")));
        MUSTER_TRY(keep_going());
        return false;
      },
      copy_time_max, "copying the VM's memory timed out after one day");
}

}  // namespace

std::string job_of(const std::string& node) {
  return node == root_node ? mirror_job : mirror_job + ("-" + node);
}

std::string copy_node_of(const std::string& node) {
  return node == root_node ? "copy" : "copy-" + node;
}

result<std::uint64_t> node_bytes(qmp& of, const std::string& node) {
  const auto all = of.query("query-named-block-nodes", {{"flat", true}});
  MUSTER_TRY(all);
  for (const auto& one : list_of(all))
    if (one.text("node-name") == node)
      return static_cast<std::uint64_t>(one.object("image").number("virtual-size"));
  return fail(errc::not_found, "QEMU has no block node " + node);
}

status begin_mirrors(qmp& to, const std::vector<std::string>& nodes, const progress& keep_going) {
  for (const auto& node : nodes) {
    MUSTER_TRY(to.execute("blockdev-mirror", {{"job-id", job_of(node)},
                                              {"device", node},
                                              {"target", copy_node_of(node)},
                                              {"sync", "full"},
                                              {"copy-mode", "write-blocking"},
                                              {"auto-dismiss", false}}));
    MUSTER_TRY(wait_for_job(to, node, "ready", keep_going));
  }
  return ok();
}

status end_mirrors(qmp& to, const std::vector<std::string>& nodes) {
  for (const auto& node : nodes) {
    const auto is_ready = has_mirror_status(query_mirror_job(to, node), "ready");
    MUSTER_TRY(is_ready);
    // Cancelling a mirror job in the state "ready" makes QEMU finish the copy instead of aborting
    // it.
    MUSTER_TRY(to.execute("block-job-cancel", {{"device", job_of(node)}}));
    MUSTER_TRY(
        wait_until([&] { return has_mirror_status(query_mirror_job(to, node), "concluded"); },
                   copy_silence_max, "timed out waiting for the copy of the VM's disk to finish"));
    MUSTER_TRY(to.execute("job-dismiss", {{"id", job_of(node)}}));
    MUSTER_TRY(to.execute("blockdev-del", {{"node-name", copy_node_of(node)}}));
  }
  return ok();
}

status finish_backup_job(qmp& to, const std::string& node, const progress& keep_going) {
  MUSTER_TRY(wait_for_job(to, node, "concluded", keep_going));
  MUSTER_TRY(to.execute("job-dismiss", {{"id", job_of(node)}}));
  return to.execute("blockdev-del", {{"node-name", copy_node_of(node)}});
}

status start_nbd_server(qmp& to, const std::string& directory) {
  const auto listens = listen_on_unix_socket(directory, "disk");
  MUSTER_TRY(listens);
  MUSTER_TRY(to.pass_descriptor("disk", storage::descriptor(*listens).fd));
  return to.execute(
      "nbd-server-start",
      {argument::object("addr", {{"type", "fd"}, argument::object("data", {{"str", "disk"}})})});
}

status set_migration_options(qmp& with) {
  std::string all;
  for (const char* name : {"pause-before-switchover", "late-block-activate", "auto-converge"})
    all += (all.empty() ? "[" : ",") +
           argument::object("", {{"capability", name}, {"state", true}}).json;
  return with.execute("migrate-set-capabilities", {argument::raw("capabilities", all + "]")});
}

status send_memory(qmp& to, int socket, const std::vector<std::string>& nodes,
                   const progress& keep_going) {
  constexpr std::uint64_t still_ms = 100;
  constexpr std::uint64_t no_bound = 1ULL << 36;
  MUSTER_TRY(set_migration_options(to));
  MUSTER_TRY(to.execute("migrate-set-parameters",
                        {{"downtime-limit", still_ms}, {"max-bandwidth", no_bound}}));
  MUSTER_TRY(to.pass_descriptor("memory", socket));
  MUSTER_TRY(stop_if_writes_are_missed(to));
  MUSTER_TRY(to.execute("migrate", {{"uri", "fd:memory"}}));
  MUSTER_TRY(wait_for_memory(to, "pre-switchover", keep_going));
  MUSTER_TRY(end_mirrors(to, nodes));
  MUSTER_TRY(to.execute("migrate-continue", {{"state", "pre-switchover"}}));
  return wait_for_memory(to, "completed", keep_going);
}

void cancel_copies(qmp& of) {
  const auto is_over = [&]() -> result<bool> {
    const auto now = of.query_status("query-migrate");
    MUSTER_TRY(now);
    for (const auto& job : list_of(of.query("query-jobs")))
      if (job.text("status") != "concluded") return false;
    return now->empty() || *now == "completed" || *now == "failed" || *now == "cancelled";
  };
  const auto jobs = list_of(of.query("query-jobs"));
  for (const auto& job : jobs)
    ignore_error(of.execute("block-job-cancel", {{"device", job.text("id")}, {"force", true}}),
                 "the job may have ended already");
  ignore_error(of.execute("migrate_cancel"), "there may be no migration to cancel");
  ignore_error(of.execute("nbd-server-stop"), "there may be no NBD server to stop");
  ignore_error(wait_until(is_over, 20s, ""), "the remaining steps release what they can");
  for (const auto& job : jobs)
    ignore_error(of.execute("job-dismiss", {{"id", job.text("id")}}),
                 "the job may be gone, and otherwise the next call dismisses it");
  for (const auto& node : list_of(of.query("query-named-block-nodes", {{"flat", true}})))
    if (const auto name = node.text("node-name"); name.starts_with(copy_node_of(root_node)))
      ignore_error(of.execute("blockdev-del", {{"node-name", name}}),
                   "the next call deletes a node that is still in use now");
}

status cancel_copies_and_resume(const std::string& directory) {
  qmp to(directory + run_name);
  cancel_copies(to);
  auto runs = to.execute("cont");
  if (runs) ::unlink((directory + halted_name).c_str());
  return runs;
}

status roll_back_sending(const std::string& directory) {
  const auto why = storage::read_file(directory + halted_name);
  if (!why || *why != halted_to_send_paused) return cancel_copies_and_resume(directory);
  qmp to(directory + run_name);
  cancel_copies(to);
  const auto state = to.query_status("query-status");
  MUSTER_TRY(state);
  // After a migration, QEMU reopens the disks only when the guest resumes.
  if (*state != "paused") MUSTER_TRY(to.execute("cont"));
  MUSTER_TRY(to.execute("stop"));
  return storage::write_passing_file(directory + halted_name, halted_by_pause);
}

}  // namespace muster::instances::vms
