#include "actors/notifications/delivery.hpp"

#include "actors/events/narration.hpp"
#include "actors/notifications/backlog.hpp"
#include "actors/notifications/formats.hpp"
#include "actors/notifications/transports.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "actors/state/commands/notifications.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/waits.hpp"

namespace muster::notifications {

namespace {

constexpr std::size_t events_per_pass = 2000;
constexpr std::uint64_t failures_before_warning = 3;
/// Greylisting defers a mail for some minutes, which needs no warning.
constexpr std::chrono::minutes deferral_before_warning(15);
constexpr std::string_view send_failure = "Failed to send to the logging target ";

/// Returns whether the notification reports a rejection. Events that were stored without a kind
/// have the type of the warning in their subject.
bool reports_rejection(const notification& message) {
  return message.kind == "notification_rejected" ||
         message.subject.find(warning_type::notification_rejected) != std::string::npos;
}

/// Gives a mail server the time that RFC 5321, 4.5.3.2, asks for, but starts with less, so that a
/// server that hangs is noticed soon.
logging_target with_mail_timeouts(logging_target to, std::uint64_t failures) {
  using namespace std::chrono_literals;
  if (failures >= failures_before_warning) to.client.timeout = 5min;
  to.client.mail_session_timeout = 30min;
  return to;
}

bool has_unseen_rejection(const state_view& s) {
  return std::ranges::any_of(s.all<warning>(), [](const warning& w) {
    return w.type == warning_type::notification_rejected && w.status == warning_status::fresh;
  });
}

std::vector<receipt> transmit_queued(const node::local_member& server, const logging_target& to,
                                     const outbox::message& one,
                                     const std::vector<std::string>& recipients) {
  auto all = transmit(to.type == target_type::mail ? with_mail_timeouts(to, one.failures) : to,
                      one.entries, recipients);
  // Retry the report of a rejection until a recipient accepts it, or it is acknowledged.
  const bool is_unheard =
      one.done.empty() && std::ranges::count(all, receipt::kind::accepted, &receipt::what) == 0;
  if (is_unheard && one.is_notification() &&
      reports_rejection(notification_in(one.entries.front())) &&
      has_unseen_rejection(*server.local_view()))
    for (auto& answer : all)
      if (answer.what == receipt::kind::rejected) answer.what = receipt::kind::deferred;
  return all;
}

std::string joined(const std::set<std::string>& recipients) {
  std::string list;
  for (const auto& one : recipients) list += (list.empty() ? "" : ",") + one;
  return list;
}

}  // namespace

delivery::delivery(node::local_member& server, logging_target target, object_id cursor_id,
                   event_renderer render, const delivery* predecessor)
    : server_(server),
      target_(std::move(target)),
      cursor_id_(cursor_id),
      render_(std::move(render)),
      queues_(predecessor ? predecessor->queues_ : std::make_shared<queues>()),
      sender_("logging target " + target_.name,
              [this](const std::stop_token& stop) { run(stop); }) {}

void delivery::offer(entry one) {
  const bool is_alert = one.type == "warning";
  if ((is_alert ? queues_->alerts : queues_->lines).push(std::move(one)) == 0) ++queues_->dropped;
  if (is_alert) ++queues_->alerts_offered;
}

void delivery::stop() {
  sender_ = {};
  is_stopped_ = true;
}

/// Returns the number up to which all stored events are delivered, given up or not wanted.
std::uint64_t delivery::last_finished_event() const {
  const auto& waiting = queues_->events.waiting;
  return waiting.empty() ? queues_->last_event : waiting.front().event_number - 1;
}

/// Applies the target's present keys to what was queued under its former keys.
void delivery::adapt_queues() {
  auto& q = *queues_;
  q.last_event = last_finished_event();
  q.events.waiting.clear();
  if (!target_.wants("warning")) q.notifications.waiting.clear();
  for (auto& one : q.notifications.waiting) one.retry_at = {};
}

/// Continues at the stored cursor when this member has become the leader. Without a cursor, leaves
/// the stored events to the leader.
void delivery::follow_cursor(const state_view& s, const std::optional<delivery_cursor>& cursor) {
  auto& q = *queues_;
  if (std::exchange(q.has_cursor, cursor.has_value()) == cursor.has_value()) return;
  q.events.waiting.clear();
  q.notifications.waiting.remove_if([](const auto& one) { return one.event_number != 0; });
  if (!cursor) return;
  q.last_event = q.last_notification = cursor->event_number;
  if (!target_.wants("warning")) return;
  for (const auto& [number, done] : cursor->undelivered) {
    const auto e = undelivered_event(s, number);
    if (!e) {
      ++q.dropped;
      continue;
    }
    auto& one = q.notifications.waiting.emplace_back(notification_for(s, *e));
    for (const auto& recipient : units::words(done)) one.done.insert(recipient);
  }
  q.notifications.waiting.sort(
      [](const auto& a, const auto& b) { return a.event_number < b.event_number; });
}

std::string delivery::location_of(const state_view& s, const event& e) const {
  const auto by = s.row<member>({}, {e.by.value});
  return by ? by->name : server_.name();
}

outbox::message delivery::notification_for(const state_view& s, const event& e) const {
  const notification message{
      s.only<cluster>().value_or(cluster{}).uuid + "-" + value_in(e.context, "id"),
      e.action == state::problem_opened ? "open" : "resolved",
      value_in(e.context, "subject"),
      value_in(e.context, "text"),
      e.head.created_ms,
      value_in(e.context, "kind")};
  return {{entry_of(message, location_of(s, e))}, e.number, message.id};
}

/// Queues the next notifications of the history, and returns whether it has more of them.
bool delivery::read_notifications(const state_view& s) {
  auto& q = *queues_;
  const auto history = history_after(s, q.last_notification, events_per_pass);
  for (const auto& e : history) {
    if (target_.wants("warning") && is_notification(e)) {
      if (!q.notifications.make_room()) return true;
      q.notifications.waiting.push_back(notification_for(s, e));
      q.has_unstored_progress = true;
    }
    q.last_notification = e.number;
  }
  return history.size() == events_per_pass;
}

/// Queues the next lifecycle events of the history, and returns whether it has more of them.
bool delivery::read_events(const state_view& s) {
  auto& q = *queues_;
  if (!target_.wants("lifecycle")) {
    q.last_event = q.last_notification;
    return false;
  }
  const auto history = history_after(s, q.last_event, events_per_pass);
  outbox::message* batch = nullptr;
  for (const auto& e : history) {
    if (target_.wants(e) && !(target_.wants("warning") && is_notification(e))) {
      if (!batch || batch->entries.size() == batch_size(target_)) {
        if (!q.events.make_room()) return true;
        batch = &q.events.waiting.emplace_back(outbox::message{{}, e.number});
      }
      batch->entries.push_back({"lifecycle", render_(e, location_of(s, e))});
    }
    // Events that the history has dropped leave gaps in the numbers.
    q.dropped += e.number - q.last_event - 1;
    q.last_event = e.number;
  }
  return history.size() == events_per_pass;
}

/// Queues the notifications that this member has made itself.
void delivery::take_alerts() {
  auto& box = queues_->notifications;
  for (auto& alert : queues_->alerts.take()) {
    const auto id = notification_in(alert).id;
    // The resolution of a problem replaces an opening that could not be sent in time.
    box.waiting.remove_if(
        [&](const auto& one) { return one.problem_id == id && one.done.empty(); });
    if (box.waiting.size() < 2 * outbox::entries_max)
      box.waiting.push_back({{std::move(alert)}, 0, id});
    else
      ++queues_->dropped;
  }
}

/// Sends this member's log lines and live events, and drops those that keep failing.
outbox::progress delivery::send_lines(const logging_target& to) {
  auto& unsent = queues_->unsent_lines;
  if (unsent.empty()) unsent = queues_->lines.take();
  std::erase_if(unsent, [&](const entry& one) { return !to.wants(one.type); });
  outbox::progress made;
  for (const auto until = outbox::clock::now() + std::chrono::seconds(1);
       !unsent.empty() && outbox::clock::now() < until;) {
    const auto batch = std::span(unsent).first(std::min(unsent.size(), batch_size(to)));
    const auto outcome = transmit(to, batch, recipients_of(to)).front();
    if (outcome.what == receipt::kind::accepted) {
      made.has_delivered = true;
    } else {
      made.failure = outcome;
      if (to.client.stop.stop_requested() || ++line_failures_ < to.attempts) break;
      queues_->dropped += batch.size();
    }
    line_failures_ = 0;
    unsent.erase(unsent.begin(), unsent.begin() + std::ssize(batch));
    if (made.failure) break;
  }
  made.is_unfinished = !unsent.empty();
  return made;
}

/// Serves each queue once. A failure in one queue holds the others back only if the server asks for
/// a pause.
outbox::progress delivery::send_all(const logging_target& to) {
  const auto send = [&](const outbox::message& one, const std::vector<std::string>& recipients) {
    queues_->has_unstored_progress |= one.event_number != 0;
    return transmit_queued(server_, to, one, recipients);
  };
  auto all = queues_->notifications.flush(to, send, outbox::clock::now());
  const auto may_send = [&] { return !all.failure || all.failure->pause.count() == 0; };
  const auto add = [&](const outbox::progress& made) {
    all.has_delivered |= made.has_delivered;
    all.is_unfinished |= made.is_unfinished;
    if (made.failure) all.failure = made.failure;
  };
  if (may_send()) add(queues_->events.flush(to, send, outbox::clock::now()));
  if (may_send()) add(send_lines(to));
  return all;
}

/// Stores the progress, so that the next leader neither loses nor repeats a message.
void delivery::store_cursor() {
  auto& q = *queues_;
  const auto view = server_.local_view();
  const auto stored = view->row<delivery_cursor>({}, cursor_id_);
  if (!stored || !q.has_cursor || !reconcile::leads(server_)) return;
  delivery_cursor next{stored->head, stored->name,
                       std::min(q.last_notification, last_finished_event())};
  const bool stores_backlog = supports(*view, feature::problem_records);
  for (const auto& one : q.notifications.waiting) {
    if (one.event_number == 0) continue;
    if (!stores_backlog) {
      next.event_number = std::min(next.event_number, one.event_number - 1);
      continue;
    }
    if (one.event_number <= next.event_number)
      next.undelivered[std::to_string(one.event_number)] = joined(one.done);
    if (next.last_error.empty()) next.last_error = one.last.error;
  }
  const bool is_due = q.has_unstored_progress || next.undelivered != stored->undelivered ||
                      next.event_number > stored->event_number + events_per_pass;
  // If the write fails, the next pass repeats it, or the next leader repeats the delivery.
  q.has_unstored_progress =
      is_due && next != *stored && !reconcile::commit(server_, store_progress{next});
}

/// Reports the messages that were given up, and returns whether all of them are reported.
bool delivery::report_abandoned() {
  for (const auto& batch : std::exchange(queues_->events.abandoned, {}))
    queues_->dropped += batch.entries.size();
  auto& abandoned = queues_->notifications.abandoned;
  for (; !abandoned.empty(); abandoned.erase(abandoned.begin())) {
    const auto message = notification_in(abandoned.front().entries.front());
    const auto cursor = server_.local_view()->row<delivery_cursor>({}, cursor_id_);
    const auto text = "The logging target " + in_quotes(target_.name) + " did not get the " +
                      (message.status == "resolved" ? "resolution of " : "notification ") +
                      events::quoted_for_log(message.subject) + ": " + abandoned.front().last.error;
    // A warning about the rejected report of a rejection would cause the next such report.
    if (!cursor || reports_rejection(message))
      log_line(log_part::server, log_level::warning, text);
    else if (!server_.leader() ||
             !reconcile::commit(server_, raise_warning{warning_type::notification_rejected,
                                                       {},
                                                       key_of(*cursor),
                                                       text,
                                                       severity::moderate}))
      return false;
  }
  return true;
}

/// Logs lost entries once the target works again. The leader also maintains the target's warning,
/// which only a successful send resolves.
/// @param failure of the last pass
void delivery::report_health(const std::optional<receipt>& failure) {
  auto& q = *queues_;
  if (const auto lost = q.is_working ? q.dropped.exchange(0) : 0; lost != 0)
    log_line(log_part::server, log_level::warning,
             "Logging target " + in_quotes(target_.name) + " has missed up to " +
                 std::to_string(lost) + " events");
  const auto view = server_.local_view();
  const auto cursor = view->row<delivery_cursor>({}, cursor_id_);
  if (!cursor || !reconcile::leads(server_)) return;
  auto error = failure && q.failures >= failures_before_warning ? failure->error : "";
  for (const auto& one : q.notifications.waiting)
    if (error.empty() && one.set_aside_at &&
        outbox::clock::now() - *one.set_aside_at >= deferral_before_warning)
      error = one.last.error;
  const bool was_incomplete = std::ranges::any_of(
      view->referring<warning>(by_subject(key_of(*cursor))), [](const warning& w) {
        return w.type == warning_type::target_failing && !w.message.starts_with(send_failure);
      });
  if (!error.empty())
    reconcile::track_warning(
        server_, warning_type::target_failing,
        fail(errc::unavailable, std::string(send_failure) + in_quotes(target_.name) + ": " + error +
                                    ". Check the target with muster notify test"),
        key_of(*cursor));
  else if (q.is_working || was_incomplete)
    reconcile::track_warning(server_, warning_type::target_failing, ok(), key_of(*cursor));
}

void delivery::run(const std::stop_token& stop) {
  using namespace std::chrono_literals;
  auto to = target_;
  to.client.stop = stop;
  auto& q = *queues_;
  adapt_queues();
  for (std::chrono::milliseconds delay{}; storage::pause(delay, "the next delivery", stop);) {
    bool has_more = false;
    {
      const auto view = server_.local_view();
      follow_cursor(*view, reconcile::leads(server_) ? view->row<delivery_cursor>({}, cursor_id_)
                                                     : std::nullopt);
      if (q.has_cursor) has_more = read_notifications(*view);
      if (q.has_cursor) has_more = read_events(*view) || has_more;
    }
    const auto alerts = q.alerts_offered.load();
    take_alerts();
    const auto made = send_all(to);
    if (std::ranges::count(q.notifications.waiting, 0U, &outbox::message::event_number) == 0)
      q.alerts_sent = alerts;
    if (report_abandoned()) store_cursor();
    if (stop.stop_requested()) return;
    q.failures = made.failure ? q.failures + 1 : made.has_delivered ? 0 : q.failures;
    q.is_working = !made.failure && (made.has_delivered || q.is_working);
    report_health(made.failure);
    if (!made.failure)
      delay = made.has_delivered && (has_more || made.is_unfinished) ? 10ms : 250ms;
    else
      delay = std::max(made.failure->pause,
                       std::chrono::seconds(std::min<std::uint64_t>(q.failures, 15)));
  }
}

}  // namespace muster::notifications
