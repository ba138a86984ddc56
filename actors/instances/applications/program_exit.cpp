#include "actors/instances/applications/program_exit.hpp"

#include "schemas/application_replicas.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/instances/exit_causes.hpp"

namespace muster::instances {

namespace {

/// Returns a message that says how the application failed, according to liblxc's log; empty if it
/// exited with code 0.
std::string exit_failure_from_log(const std::string& directory) {
  if (has_crashed(directory)) return "the application lost its container monitor";
  const auto log = lxc_log_tail(directory);
  if (!log) return "the application exited";
  for (const auto& [logged, reported] :
       {std::pair{"> ended on error (", "the application exited with code "},
        {"> ended on signal ", "the application was killed by signal "}})
    if (const auto at = log->rfind(logged); at != std::string::npos) {
      const auto from = log->find_first_of("0123456789", at);
      return reported + log->substr(from, log->find(')', from) - from);
    }
  return {};
}

}  // namespace

bool should_restart(const instance& row, const string_map& config, bool has_failed) {
  return units::flag(value_in(config, "boot.autorestart"))
      .value_or(row.config.contains(replica_of_key) || (has_failed && !row.ephemeral));
}

bool schedule_restart(const instances_settings& with, const acting_member& me, const instance& row,
                      memory& known, std::uint64_t now_ms) {
  const auto failure = exit_failure_from_log(container_directory(with.data_dir, row.head.id));
  if (!should_restart(row, expand(*me.view, row).config, !failure.empty())) return false;
  const auto pause_s = note_pause(known, now_ms) / 1000;
  const auto text = (failure.empty() ? "the application exited with code 0" : failure) +
                    " and will be restarted " +
                    (pause_s == 0 ? "immediately" : "in " + std::to_string(pause_s) + " s") +
                    "; muster logs " + row.name + " shows its output";
  with.log("instance " + row.name + ": " + text);
  ignore_error(with.write(raise_warning{warning_type::application_exits, me.self, key_of(row), text,
                                        severity::moderate},
                          {}, "reconcile"),
               "the log has the same text");
  return true;
}

bool awaits_output_reader(const instance& row) {
  constexpr std::uint64_t after_start_ms = 5'000;
  const auto now = wall_ms();
  // The start time is the leader's, whose clock may be ahead.
  return row.ephemeral && is_application(row.config) && now < row.last_used_ms + after_start_ms &&
         row.last_used_ms < now + after_start_ms;
}

}  // namespace muster::instances
