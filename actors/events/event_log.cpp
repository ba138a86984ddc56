#include "actors/events/event_log.hpp"

#include "actors/events/narration.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/threads/waits.hpp"

#include <chrono>

namespace muster::events {

namespace {

constexpr auto log_gathers_for = std::chrono::milliseconds(20);
constexpr std::size_t queued_events_max = 50'000;
/// If an event is older than this when it is logged, its log line states its age. That happens when
/// this member was offline or is catching up.
constexpr std::uint64_t late_event_ms = 3'000;

/// Adds the destination member to the event of an instance move. The event lacks the destination
/// while the cluster's format level is below 11, so the instance's current owner is used.
void add_destination(const state_view& view, event& e) {
  if (e.action != "instance-migrated" || e.context.contains("location")) return;
  const auto in = view.by_name<project>({}, e.project);
  const auto moved = in ? view.by_name<instance>({in->head.id.value}, e.name) : std::nullopt;
  if (const auto owner = moved ? view.row<member>({}, {moved->owner.value}) : std::nullopt)
    e.context["location"] = owner->name;
}

}  // namespace

void log_event(const event& e, std::string_view location) {
  auto line = narrate(e, location);
  if (const auto now = wall_ms(); now > e.head.created_ms + late_event_ms)
    line.text += " (" + std::to_string((now - e.head.created_ms) / 1000) + " s ago)";
  log_line(log_part::events, line.level, line.text);
}

event_log::event_log(std::function<logging_member()> member_now)
    : member_now_(std::move(member_now)),
      queued_(queued_events_max),
      writer_("event log", [this] { run(); }) {}

void event_log::put(const std::vector<event>& events) {
  for (const auto& e : events)
    if (queued_.push(e) == 0 && !is_stopping_) ++dropped_;
}

void event_log::stop() {
  if (is_stopping_.exchange(true)) return;
  queued_.close();
  writer_ = {};
}

void event_log::run() {
  while (queued_.wait_until(std::chrono::steady_clock::now() + std::chrono::hours(1))) {
    if (!is_stopping_) storage::pause(log_gathers_for, "further events");
    auto events = queued_.take();
    write(events);
    if (const auto dropped = dropped_.exchange(0); dropped != 0)
      log_line(log_part::events, log_level::warning,
               std::to_string(dropped) +
                   " events came too fast to be logged; `muster history` shows them");
  }
}

/// Writes the events to the log. Skips those that an earlier run of the daemon has logged, and
/// those from before this member joined.
void event_log::write(std::vector<event>& events) {
  const auto now = member_now_();
  if (now.view) {
    const auto own = now.view->row<member>({}, {now.self.value});
    first_logged_.reset();
    if (own) first_logged_ = std::max(own->head.created, now.replayed_to + 1);
    names_.clear();
  }
  const bool is_standalone = now.view && !now.view->only<cluster>().value_or(cluster{}).enabled;
  for (auto& e : events) {
    // A standalone server's election of itself is not worth a log line.
    if (is_standalone && e.action == "cluster-member-role-changed") continue;
    if (!first_logged_ || e.head.created < *first_logged_) continue;
    if (now.view) add_destination(*now.view, e);
    log_event(e, name_of_member(now.view.get(), e.by));
  }
}

const std::string& event_log::name_of_member(const state_view* view, member_id id) {
  const auto [at, is_new] = names_.try_emplace(id);
  if (is_new && view) at->second = view->row<member>({}, {id.value}).value_or(member{}).name;
  return at->second;
}

}  // namespace muster::events
