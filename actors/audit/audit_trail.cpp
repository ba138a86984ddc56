#include "actors/audit/audit_trail.hpp"

#include "actors/events/event_log.hpp"
#include "actors/node/join_token.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "schemas/basic/wall_clock.hpp"

namespace muster::audit {

namespace {

constexpr std::uint64_t denials_per_minute = 60;
constexpr std::uint64_t late_after_ms = 3000;
constexpr std::ptrdiff_t events_per_entry = 128;

}  // namespace

void audit_trail::record(const event& e) {
  auto queued = e;
  queued.who.projects.clear();
  if (queued_.push(std::move(queued)) == 0) events::log_event(e, server_.name());
}

void audit_trail::record_denial(const event& e) {
  const auto count =
      denials_.update(e.who.protocol + ":" + e.who.username, [&](denial_count& of_client) {
        of_client.last = e;
        return ++of_client.count;
      });
  if (count <= denials_per_minute) record(e);
}

void audit_trail::summarize_denials() {
  std::vector<event> summaries;
  denials_.erase_if([&](const std::string&, const denial_count& of_client) {
    if (clock::now() - of_client.since < std::chrono::minutes(1)) return false;
    if (of_client.count > denials_per_minute)
      summaries.emplace_back(of_client.last).context["count"] =
          std::to_string(of_client.count - denials_per_minute);
    return true;
  });
  for (const auto& e : summaries) record(e);
}

std::chrono::milliseconds audit_trail::reconcile() {
  constexpr std::chrono::seconds retry_delay(1);
  summarize_denials();
  if (unwritten_.empty() && !queued_.wait_until(clock::now() + std::chrono::seconds(5)))
    return retry_delay;
  if (unwritten_.size() < queued_events_max)
    std::ranges::move(queued_.take(), std::back_inserter(unwritten_));
  while (!unwritten_.empty()) {
    const auto end = unwritten_.begin() + std::min(std::ssize(unwritten_), events_per_entry);
    // The daemon's log keeps delayed events, in case this member stops before it has a quorum
    // again.
    for (auto& e : unwritten_)
      if (e.head.created_ms + late_after_ms < wall_ms() &&
          e.context.emplace("requested_at", node::rfc3339(e.head.created_ms)).second)
        events::log_event(e, server_.name());
    if (!reconcile::commit(server_, record_events{{unwritten_.begin(), end}})) return retry_delay;
    unwritten_.erase(unwritten_.begin(), end);
  }
  return {};
}

}  // namespace muster::audit
