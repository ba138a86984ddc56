#include "actors/instances/machines/copying.hpp"

#include "actors/instances/machines/machine_files.hpp"

namespace muster::instances::machines {

namespace {

using namespace std::chrono_literals;
constexpr const char* mirror_job = "mirror";
constexpr auto copy_time_max = 24h;
constexpr auto memory_time_max = 30min;
constexpr auto copy_silence_max = 60s;

/// Tells when a number has stayed the same for too long.
class stall {
public:
  status check(std::int64_t now) {
    const auto at = std::chrono::steady_clock::now();
    if (std::exchange(last_, now) != now) since_ = at;
    return at - since_ < copy_silence_max ? ok()
                                          : fail(errc::timed_out, "the copy does not get on");
  }

private:
  std::int64_t last_ = -1;
  std::chrono::steady_clock::time_point since_;
};

/// @errors errc::not_found: there is none
result<json_object> look_at_mirror(qmp& of) {
  const auto all = of.ask("query-jobs");
  if (!all) return all;
  for (const auto& job : all->objects("return").value_or(std::vector<json_object>{}))
    if (job.text("id") == mirror_job) return job;
  return fail(errc::not_found, "the copy of its disk has gone");
}

result<bool> is_mirror(const result<json_object>& job, const char* wanted) {
  if (!job) return job.error();
  if (job->has("error"))
    return fail(errc::refused, "its disk was not copied: " + job->text("error"));
  return job->text("status") == wanted;
}

/// Modules have sizes at which an emulating QEMU misses writes: see `arguments_for`.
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
                      "its memory was not copied: " + now.text("error-desc", "cancelled"));
        auto may = sent.check(now.object("ram").number("transferred"));
        if (may) may = goes_on();
        return may ? result<bool>(false) : may.error();
      },
      memory_time_max, "it changes its memory faster than that is copied");
}

}  // namespace

status begin_mirror(qmp& to, const progress& goes_on) {
  auto begun = to.tell("blockdev-mirror", {{"job-id", mirror_job},
                                           {"device", root_node},
                                           {"target", copy_node},
                                           {"sync", "full"},
                                           {"copy-mode", "write-blocking"},
                                           {"auto-dismiss", false}});
  if (!begun) return begun;
  stall copied;
  return wait_until(
      [&]() -> result<bool> {
        const auto job = look_at_mirror(to);
        auto is_ready = is_mirror(job, "ready");
        if (!is_ready || *is_ready) return is_ready;
        auto may = copied.check(job->number("current-progress"));
        if (may) may = goes_on();
        return may ? result<bool>(false) : may.error();
      },
      copy_time_max, "its disk was not copied in a day");
}

status end_mirror(qmp& to) {
  const auto is_ready = is_mirror(look_at_mirror(to), "ready");
  if (!is_ready) return is_ready.error();
  auto ended =
      to.tell("block-job-cancel", {{"device", mirror_job}});  // of one that is ready: its end
  if (ended)
    ended = wait_until([&] { return is_mirror(look_at_mirror(to), "concluded"); }, copy_silence_max,
                       "the copy of its disk does not end");
  if (ended) ended = to.tell("job-dismiss", {{"id", mirror_job}});
  return ended ? to.tell("blockdev-del", {{"node-name", copy_node}}) : ended;
}

status agree_on_moves(qmp& with) {
  std::string all;
  for (const char* name : {"pause-before-switchover", "late-block-activate", "auto-converge"})
    all += (all.empty() ? "[" : ",") +
           argument::object("", {{"capability", name}, {"state", true}}).json;
  return with.tell("migrate-set-capabilities", {argument::raw("capabilities", all + "]")});
}

status send_memory(qmp& to, int socket, const progress& goes_on) {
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
  if (done) done = end_mirror(to);
  if (done) done = to.tell("migrate-continue", {{"state", "pre-switchover"}});
  return done ? wait_for_memory(to, "completed", goes_on) : done;
}

void drop_copies(qmp& of) {
  const auto is_over = [&]() -> result<bool> {
    const auto now = of.status_in("query-migrate");
    const auto job = look_at_mirror(of);
    if (!now) return now.error();
    return (now->empty() || *now == "completed" || *now == "failed" || *now == "cancelled") &&
           (!job || job->text("status") == "concluded");
  };
  // Each fails where there is no such thing.
  (void)of.tell("block-job-cancel", {{"device", mirror_job}, {"force", true}}).ok();
  (void)of.tell("migrate_cancel").ok();
  (void)wait_until(is_over, 20s, "").ok();
  (void)of.tell("job-dismiss", {{"id", mirror_job}}).ok();
  (void)of.tell("blockdev-del", {{"node-name", copy_node}}).ok();
}

status go_on(const std::string& directory) {
  qmp to(directory + run_name);
  drop_copies(to);
  auto runs = to.tell("cont");
  if (runs) ::unlink((directory + halted_name).c_str());
  return runs;
}

}  // namespace muster::instances::machines
