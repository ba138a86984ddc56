#include "actors/instances/machines/copying.hpp"

#include "actors/instances/machines/machine_files.hpp"

namespace muster::instances::machines {

namespace {

using namespace std::chrono_literals;
constexpr const char* mirror_job = "mirror";
constexpr auto copy_time_max = 24h;
/// How often the whole memory may be sent before the move is given up.
constexpr std::int64_t memory_passes_max = 50;
constexpr auto copy_silence_max = 60s;

/// Detects that a progress counter has not changed for too long.
class stall {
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

std::string job_of(const std::string& node) {
  return node == root_node ? mirror_job : mirror_job + ("-" + node);
}

std::vector<json_object> list_of(const result<json_object>& answer) {
  return answer ? answer->objects("return").value_or(std::vector<json_object>{})
                : std::vector<json_object>{};
}

/// Returns the QEMU job that mirrors the node.
/// @errors errc::not_found: there is no such job
result<json_object> look_at_mirror(qmp& of, const std::string& node) {
  const auto all = of.ask("query-jobs");
  if (!all) return all;
  for (const auto& job : list_of(all))
    if (job.text("id") == job_of(node)) return job;
  return fail(errc::not_found, "the QEMU job that copies the VM's disk no longer exists");
}

result<bool> is_mirror(const result<json_object>& job, const char* wanted) {
  if (!job) return job.error();
  if (job->has("error"))
    return fail(errc::refused, "failed to copy the VM's disk: " + job->text("error"));
  return job->text("status") == wanted;
}

/// Pauses an emulated VM that has memory modules, because QEMU misses writes to memory of their
/// size: see `arguments_for`.
status stop_if_writes_are_missed(qmp& of) {
  const auto kvm = of.ask("query-kvm");
  const auto modules = kvm ? of.ask("query-memory-devices") : kvm;
  if (!modules) return modules.error();
  const bool has_any = !modules->objects("return").value_or(std::vector<json_object>{}).empty();
  return has_any && !kvm->object("return").flag("enabled") ? of.tell("stop") : ok();
}

status wait_for_memory(qmp& of, const char* wanted, const progress& goes_on) {
  stall sent;
  return wait_until(
      [&]() -> result<bool> {
        const auto answer = of.ask("query-migrate");
        if (!answer) return answer.error();
        const auto now = answer->object("return");
        if (now.text("status") == wanted) return true;
        if (now.text("status") == "failed" || now.text("status") == "cancelled")
          return fail(errc::refused,
                      "failed to copy the VM's memory: " + now.text("error-desc", "cancelled"));
        const auto ram = now.object("ram");
        if (ram.number("transferred") > ram.number("total") * memory_passes_max)
          return fail(errc::timed_out, "the VM changes its memory faster than it can be copied");
        auto may = sent.check(ram.number("transferred"));
        if (may) may = goes_on();
        return may ? result<bool>(false) : may.error();
      },
      copy_time_max, "copying the VM's memory timed out after one day");
}

}  // namespace

std::string copy_node_of(const std::string& node) {
  return node == root_node ? "copy" : "copy-" + node;
}

result<std::uint64_t> node_bytes(qmp& of, const std::string& node) {
  const auto all = of.ask("query-named-block-nodes", {{"flat", true}});
  if (!all) return all.error();
  for (const auto& one : list_of(all))
    if (one.text("node-name") == node)
      return static_cast<std::uint64_t>(one.object("image").number("virtual-size"));
  return fail(errc::not_found, "QEMU has no block node " + node);
}

status begin_mirrors(qmp& to, const std::vector<std::string>& nodes, const progress& goes_on) {
  for (const auto& node : nodes) {
    auto done = to.tell("blockdev-mirror", {{"job-id", job_of(node)},
                                            {"device", node},
                                            {"target", copy_node_of(node)},
                                            {"sync", "full"},
                                            {"copy-mode", "write-blocking"},
                                            {"auto-dismiss", false}});
    stall copied;
    const auto is_in_sync = [&]() -> result<bool> {
      const auto job = look_at_mirror(to, node);
      auto is_ready = is_mirror(job, "ready");
      if (!is_ready || *is_ready) return is_ready;
      auto may = copied.check(job->number("current-progress"));
      if (may) may = goes_on();
      return may ? result<bool>(false) : may.error();
    };
    if (done)
      done = wait_until(is_in_sync, copy_time_max, "copying the VM's disk timed out after one day");
    if (!done) return done;
  }
  return ok();
}

status end_mirrors(qmp& to, const std::vector<std::string>& nodes) {
  for (const auto& node : nodes) {
    const auto is_ready = is_mirror(look_at_mirror(to, node), "ready");
    if (!is_ready) return is_ready.error();
    // Cancelling a job that is ready completes it.
    auto ended = to.tell("block-job-cancel", {{"device", job_of(node)}});
    if (ended)
      ended =
          wait_until([&] { return is_mirror(look_at_mirror(to, node), "concluded"); },
                     copy_silence_max, "timed out waiting for the copy of the VM's disk to finish");
    if (ended) ended = to.tell("job-dismiss", {{"id", job_of(node)}});
    if (ended) ended = to.tell("blockdev-del", {{"node-name", copy_node_of(node)}});
    if (!ended) return ended;
  }
  return ok();
}

status agree_on_moves(qmp& with) {
  std::string all;
  for (const char* name : {"pause-before-switchover", "late-block-activate", "auto-converge"})
    all += (all.empty() ? "[" : ",") +
           argument::object("", {{"capability", name}, {"state", true}}).json;
  return with.tell("migrate-set-capabilities", {argument::raw("capabilities", all + "]")});
}

status send_memory(qmp& to, int socket, const std::vector<std::string>& nodes,
                   const progress& goes_on) {
  constexpr std::uint64_t still_ms = 100;
  constexpr std::uint64_t no_bound = 1ULL << 36;
  auto done = agree_on_moves(to);
  if (done)
    done = to.tell("migrate-set-parameters",
                   {{"downtime-limit", still_ms}, {"max-bandwidth", no_bound}});
  if (done) done = to.hand("memory", socket);
  if (done) done = stop_if_writes_are_missed(to);
  if (done) done = to.tell("migrate", {{"uri", "fd:memory"}});
  if (done) done = wait_for_memory(to, "pre-switchover", goes_on);
  if (done) done = end_mirrors(to, nodes);
  if (done) done = to.tell("migrate-continue", {{"state", "pre-switchover"}});
  return done ? wait_for_memory(to, "completed", goes_on) : done;
}

void drop_copies(qmp& of) {
  const auto is_over = [&]() -> result<bool> {
    const auto now = of.status_in("query-migrate");
    if (!now) return now.error();
    for (const auto& job : list_of(of.ask("query-jobs")))
      if (job.text("status") != "concluded") return false;
    return now->empty() || *now == "completed" || *now == "failed" || *now == "cancelled";
  };
  // Errors are ignored: each command fails if there is nothing to cancel.
  const auto jobs = list_of(of.ask("query-jobs"));
  for (const auto& job : jobs)
    (void)of.tell("block-job-cancel", {{"device", job.text("id")}, {"force", true}}).ok();
  (void)of.tell("migrate_cancel").ok();
  (void)wait_until(is_over, 20s, "").ok();
  for (const auto& job : jobs) (void)of.tell("job-dismiss", {{"id", job.text("id")}}).ok();
  for (const auto& node : list_of(of.ask("query-named-block-nodes", {{"flat", true}})))
    if (const auto name = node.text("node-name"); name.starts_with(copy_node_of(root_node)))
      (void)of.tell("blockdev-del", {{"node-name", name}}).ok();
}

status go_on(const std::string& directory) {
  qmp to(directory + run_name);
  drop_copies(to);
  auto runs = to.tell("cont");
  if (runs) ::unlink((directory + halted_name).c_str());
  return runs;
}

}  // namespace muster::instances::machines
