#include "actors/problems/problem_monitor.hpp"

#include "actors/reconcile/member_tasks.hpp"
#include "actors/state/restrictions/image_usage.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/spread.hpp"

#include <ctime>

namespace muster::problems {

namespace {

using namespace std::chrono_literals;

constexpr std::chrono::milliseconds least_interval = 5s;
constexpr std::chrono::milliseconds interval_per_member = 200ms;
/// The pause between two surveys is this multiple of a survey's CPU time, up to two minutes.
constexpr int idle_factor = 50;
/// Causes contain ages that keep changing, so a warning's message is updated only this often.
constexpr std::uint64_t message_refresh_ms = 3'600'000;

std::chrono::milliseconds thread_cpu_time() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::milliseconds(used.tv_sec * 1000 + used.tv_nsec / 1'000'000);
}

/// Raises the deleted warnings of pools and networks that are still unavailable. Their members
/// report only changes.
template <class Row>
void restore_deleted_warnings(const state_view& s, const char* type,
                              std::vector<command_body>& changes) {
  for (const auto& row : s.all<Row>())
    for (const auto& [on, part] : row.across.parts)
      if (part.state == part_state::errored && !state::is_raised(s, type, on, key_of(row)))
        changes.emplace_back(raise_warning{type, on, key_of(row), part.reason, severity::high});
}

/// Resolves a warning that `restore_deleted_warnings` has raised just after the end of its cause.
void resolve_outrun_warning(const state_view& s, const warning& w,
                            std::vector<command_body>& changes) {
  const auto row = w.location && (w.type == warning_type::pool_unavailable ||
                                  w.type == warning_type::network_unavailable)
                       ? s.get(w.about)
                       : nullptr;
  const auto* across = row ? spread_of(*row) : nullptr;
  if (across && across->parts.contains(w.location) &&
      across->parts.at(w.location).state != part_state::errored)
    changes.emplace_back(settle_warning{w.type, w.location, w.about});
}

/// Keeps a warning for each project that exceeds `limits.disk`. Only images can cause that, because
/// a change that adds too much disk space is refused.
void update_disk_limit_warnings(const state_view& s, std::vector<command_body>& changes) {
  const auto* type = warning_type::project_over_disk_limit;
  for (const auto& p : s.all<project>()) {
    const auto text = value_in(p.config, "limits.disk");
    const auto limit = units::bytes(text);
    const auto images = limit ? state::counted_image_bytes(s, p) : 0;
    const auto used = images != 0 ? state::used_of(s, p, "limits.disk") : result<std::uint64_t>(0);
    const bool is_over = limit && used && *used > *limit;
    if (is_over == state::is_raised(s, type, {}, key_of(p))) continue;
    if (!is_over) {
      changes.emplace_back(settle_warning{type, {}, key_of(p)});
      continue;
    }
    changes.emplace_back(raise_warning{type,
                                       {},
                                       key_of(p),
                                       "the project uses " + std::to_string(*used >> 10) +
                                           " KiB, of which its unpacked images take " +
                                           std::to_string(images >> 10) +
                                           " KiB, but limits.disk is " + text,
                                       severity::moderate});
  }
}

}  // namespace

std::vector<command_body> problem_monitor::due_changes(const state_view& s,
                                                       const seen_cluster& seen) {
  std::map<subject, warning> stored;
  std::vector<command_body> changes;
  restore_deleted_warnings<storage_pool>(s, warning_type::pool_unavailable, changes);
  restore_deleted_warnings<network>(s, warning_type::network_unavailable, changes);
  update_disk_limit_warnings(s, changes);
  for (auto& w : s.all<warning>()) {
    if (w.status == warning_status::resolved) continue;
    resolve_outrun_warning(s, w, changes);
    if (kind_of_warning(w.type).origin == source::surveyed)
      stored.emplace(subject_of(w), std::move(w));
  }
  const auto now = clock::now();
  const auto earlier = std::exchange(first_seen_, {});
  for (const auto& p : surveyed_problems(s, seen)) {
    const auto& row = row_of(p.is.of);
    if (row.origin != source::surveyed) continue;
    const auto since = first_seen_[p.is] = earlier.contains(p.is) ? earlier.at(p.is) : now;
    const auto old = stored.extract(p.is);
    const bool needs_operator = row.effect == impact::by_cause && !p.is_for_project;
    const bool is_due = old ? (!p.cause.starts_with(old.mapped().message) &&
                               old.mapped().last_seen_ms + message_refresh_ms < seen.at_ms) ||
                                  (needs_operator && !old.mapped().needs_operator &&
                                   supports(s, feature::problem_records))
                            : now - since >= std::chrono::seconds(row.delay_s);
    if (is_due)
      changes.emplace_back(raise_warning{
          std::string(row.warning_type), p.is.location, p.is.about, p.cause,
          p.is.of == kind::replica_late ? severity::moderate : severity::high, needs_operator});
  }
  // A member that has just started reports too little, so a problem ends only when two surveys in a
  // row do not show it.
  const auto missed_before = std::exchange(missed_, {});
  for (const auto& [is, w] : stored) {
    if (!would_be_seen(s, seen, is)) continue;
    missed_.insert(is);
    if (missed_before.contains(is))
      changes.emplace_back(settle_warning{w.type, w.location, w.about});
  }
  return changes;
}

std::chrono::milliseconds problem_monitor::reconcile() {
  const auto began = thread_cpu_time();
  const auto seen = server_.acting() && reconcile::leads(server_) && server_.wait_readable()
                        ? survey_(true)
                        : std::nullopt;
  if (!seen) {
    first_seen_.clear();
    missed_.clear();
    return 1s;
  }
  const auto changes = due_changes(*server_.local_view(), *seen);
  const auto used = thread_cpu_time() - began;
  for (const auto& change : changes) {
    const auto done = reconcile::commit(server_, change);
    ignore_error(done, "the next survey finds the same difference");
    if (!done && done.error().code != errc::not_found) break;
  }
  return std::max({least_interval, interval_per_member * static_cast<int>(seen->members.size()),
                   std::min<std::chrono::milliseconds>(used * idle_factor, 2min)});
}

}  // namespace muster::problems
