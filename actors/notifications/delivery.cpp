#include "actors/notifications/delivery.hpp"

#include "actors/events/listener_core.hpp"
#include "actors/notifications/formats.hpp"
#include "actors/notifications/transports.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "actors/state/commands/notifications.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/waits.hpp"

namespace muster::notifications {

namespace {

constexpr std::size_t events_per_pass = 2000;
constexpr std::uint64_t failures_before_warning = 3;

}  // namespace

delivery::delivery(node::local_member& server, logging_target target, event_renderer render)
    : server_(server),
      target_(std::move(target)),
      render_(std::move(render)),
      sender_("logging target " + target_.name,
              [this](const std::stop_token& stop) { run(stop); }) {}

void delivery::offer(entry one) {
  auto& queue = one.type == "warning" ? queued_alerts_ : queued_;
  if (queue.push(std::move(one)) == 0) ++dropped_;
}

std::optional<entry> delivery::entry_for(const state_view& s, const event& e) const {
  const bool is_notification = target_.wants("warning") && (e.action == state::problem_opened ||
                                                            e.action == state::problem_resolved);
  if (!is_notification && !target_.wants(e)) return std::nullopt;
  const auto by = s.row<member>({}, {e.by.value});
  const auto location = by ? by->name : server_.name();
  if (!is_notification) return entry{"lifecycle", render_(e, location)};
  return entry_of({s.only<cluster>().value_or(cluster{}).uuid + "-" + value_in(e.context, "id"),
                   e.action == state::problem_opened ? "open" : "resolved",
                   value_in(e.context, "subject"), value_in(e.context, "text"), e.head.created_ms},
                  location);
}

/// Sends the entries once. Also succeeds if the entries are given up, so that they do not block
/// later entries.
status delivery::attempt(const logging_target& to, std::span<const entry> entries, bool is_stored) {
  auto sent = transmit(to, entries);
  if (to.client.stop.stop_requested()) return sent;
  last_outcome_ = sent;
  failures_ = sent ? 0 : failures_ + 1;
  if (!sent &&
      sent.error().code == errc::refused) {  // a retry would repeat the mail for the others
    failures_ = failures_before_warning;
    return ok();
  }
  if (sent || failures_ % to.attempts != 0) return sent;
  const bool is_alert = entries.front().type == "warning";
  // Loki rejects entries that have become too old, and will never accept them.
  const bool is_rejected =
      sent.error().code == errc::bad_request && (!is_alert || to.type == target_type::loki);
  if ((is_stored || is_alert) && !is_rejected) return sent;
  dropped_ += entries.size();
  return ok();
}

status delivery::deliver_history(const logging_target& to) {
  auto view = server_.local_view();
  auto cursor = view->by_name<delivery_cursor>({}, to.name);
  if (!cursor || !reconcile::leads(server_)) return ok();
  position_ = std::max(position_, cursor->event_number);
  const auto history = events::events_after(*view, position_, events_per_pass,
                                            {.all_projects = true, .accepts_gaps = true})
                           .value_or(std::vector<event>{});
  std::vector<entry> batch;
  std::uint64_t read = 0;
  auto sent = ok();
  const auto until = clock::now() + std::chrono::seconds(1);
  for (const auto& e : history) {
    ++read;
    if (auto one = entry_for(*view, e)) batch.push_back(*std::move(one));
    if (!batch.empty() && batch.size() < batch_size(to) && &e != &history.back()) continue;
    if (!batch.empty()) {
      sent = attempt(to, std::exchange(batch, {}), true);
      if (!sent) break;
      delivered_ = e.number;
    }
    // Events that the history has dropped leave gaps in the numbers.
    if (to.wants("lifecycle")) dropped_ += e.number - position_ - read;
    read = 0;
    position_ = e.number;
    if (clock::now() > until) break;
  }
  if (delivered_ > cursor->event_number || position_ > cursor->event_number + events_per_pass) {
    cursor->event_number = position_;
    ignore_error(reconcile::commit(server_, store_progress{*cursor}),
                 "the next pass repeats the write, or the next leader repeats the delivery");
  }
  return sent;
}

status delivery::deliver_own(const logging_target& to) {
  if (unsent_.empty()) unsent_ = queued_.take();
  for (auto& alert : queued_alerts_.take()) {
    // The resolution of a problem replaces an opening that could not be sent in time.
    std::erase_if(unsent_, [&](const entry& one) {
      return one.type == "warning" &&
             json_at(one.json, "metadata.id") == json_at(alert.json, "metadata.id");
    });
    unsent_.insert(
        std::ranges::find_if(unsent_, [](const entry& one) { return one.type != "warning"; }),
        std::move(alert));
  }
  for (const auto until = clock::now() + std::chrono::seconds(1);
       !unsent_.empty() && clock::now() < until;) {
    const auto batch = std::span(unsent_).first(std::min(unsent_.size(), batch_size(to)));
    MUSTER_TRY(attempt(to, batch, false));
    unsent_.erase(unsent_.begin(), unsent_.begin() + std::ssize(batch));
  }
  return ok();
}

/// Logs lost entries once the target works again. The leader also maintains the target's warning.
void delivery::report() {
  const auto& outcome = last_outcome_;
  if (const auto lost = outcome ? dropped_.exchange(0) : 0; lost != 0)
    log_line(log_part::server, log_level::warning,
             "Logging target " + in_quotes(target_.name) + " has missed up to " +
                 std::to_string(lost) + " events");
  const auto cursor = reconcile::leads(server_)
                          ? server_.local_view()->by_name<delivery_cursor>({}, target_.name)
                          : std::nullopt;
  if (!cursor || (!outcome && failures_ < failures_before_warning)) return;
  reconcile::track_warning(
      server_, warning_type::target_failing,
      outcome ? ok()
              : fail(errc::unavailable,
                     "Failed to send to the logging target " + in_quotes(target_.name) + ": " +
                         outcome.error().detail + ". Check the target with muster notify test"),
      key_of(*cursor));
}

void delivery::run(const std::stop_token& stop) {
  auto to = target_;
  to.client.stop = stop;
  for (std::chrono::milliseconds delay{}; storage::pause(delay, "the next delivery", stop);) {
    const bool has_succeeded = deliver_history(to) && deliver_own(to);
    if (!stop.stop_requested()) report();
    delay = std::chrono::milliseconds(
        has_succeeded ? 250 : 1000 * std::clamp<std::uint64_t>(failures_, 1, 15));
  }
}

}  // namespace muster::notifications
