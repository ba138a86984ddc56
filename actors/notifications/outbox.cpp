#include "actors/notifications/outbox.hpp"

#include "actors/notifications/transports.hpp"

#include <algorithm>

namespace muster::notifications {

namespace {

constexpr std::chrono::seconds retry_interval_max(300);
/// RFC 5321, 4.5.4.1, asks for at least four to five days.
constexpr std::chrono::days deferral_time_max(5);

/// Returns whether the failure may have the message as its cause, and will recur.
bool is_refusal(const outbox::message& one, receipt::kind what) {
  if (what == receipt::kind::rejected) return true;
  return one.set_aside_at && (what == receipt::kind::denied ||
                              (what == receipt::kind::failed && !one.is_notification()));
}

bool is_done(const std::vector<std::string>& recipients, const outbox::message& one) {
  return std::ranges::all_of(recipients, [&](const auto& name) { return one.done.contains(name); });
}

bool has_expired(const outbox::message& one, outbox::clock::time_point now) {
  return one.set_aside_at && now - *one.set_aside_at >= deferral_time_max;
}

}  // namespace

struct outbox::pass {
  const logging_target& to;
  const sender& send;
  clock::time_point now;
  std::vector<std::string> recipients;
  progress made{};
};

void outbox::abandon(message& one, const std::vector<std::string>& recipients) {
  if (abandoned.size() < entries_max) abandoned.push_back(one);
  one.done.insert(recipients.begin(), recipients.end());
}

std::vector<std::string> outbox::due_recipients(const pass& p, const message& one) const {
  if (p.now < one.retry_at) return {};
  auto due = p.recipients;
  std::erase_if(due, [&](const std::string& name) { return one.done.contains(name); });
  for (auto at = waiting.begin(); !one.problem_id.empty() && &*at != &one; ++at)
    if (at->problem_id == one.problem_id)
      std::erase_if(due, [&](const std::string& name) { return !at->done.contains(name); });
  return due;
}

/// Sets aside the earlier messages that have failed, because the target has just worked.
void outbox::set_aside_before(const pass& p, const message& delivered) {
  for (auto at = waiting.begin(); &*at != &delivered; ++at) {
    if (at->failures != 0 && !at->set_aside_at) at->set_aside_at = p.now;
    if (has_expired(*at, p.now) && !is_done(p.recipients, *at)) abandon(*at, p.recipients);
  }
}

/// Sends the message once. Returns the failure if the later messages have to wait.
std::optional<receipt> outbox::attempt(pass& p, message& one) {
  const auto recipients = due_recipients(p, one);
  const auto receipts = p.send(one, recipients);
  const auto refusals_max = p.to.type == target_type::mail ? 1 : p.to.attempts;
  std::optional<receipt> failure;
  std::vector<std::string> refused;
  receipt refusal;
  for (std::size_t n = 0; n < recipients.size(); ++n) {
    const auto what = receipts[n].what;
    if (what == receipt::kind::accepted) {
      one.done.insert(recipients[n]);
      p.made.has_delivered = true;
      set_aside_before(p, one);
    } else if ((is_refusal(one, what) && ++one.refusals >= refusals_max) ||
               (what == receipt::kind::deferred && has_expired(one, p.now))) {
      refused.push_back(recipients[n]);
      refusal = receipts[n];
    } else {
      failure = receipts[n];
    }
  }
  if (!refused.empty()) {
    one.last = refusal;
    abandon(one, refused);
  }
  if (!failure) return std::nullopt;
  one.last = *failure;
  ++one.failures;
  const bool is_own_fault = failure->what == receipt::kind::deferred ||
                            (failure->what == receipt::kind::rejected && one.is_notification());
  if (is_own_fault && !one.set_aside_at) one.set_aside_at = p.now;
  if (!one.set_aside_at || failure->pause.count() != 0) return failure;
  constexpr std::uint64_t doublings_max = 10;
  const std::chrono::seconds interval(1U << std::min(one.deferrals++, doublings_max));
  one.retry_at = p.now + std::min(interval, retry_interval_max);
  return std::nullopt;
}

/// Tries one of the messages behind a message that keeps failing, and returns whether the target
/// has accepted it. Events keep their order during an outage.
bool outbox::probe_behind(pass& p, const message& stuck) {
  if (stuck.failures < p.to.attempts || stuck.last.pause.count() != 0 ||
      (stuck.last.what == receipt::kind::unavailable && !stuck.is_notification()))
    return false;
  message* probe = nullptr;
  for (auto& one : waiting)
    if (&one != &stuck && !one.set_aside_at && (!probe || one.failures < probe->failures) &&
        !due_recipients(p, one).empty())
      probe = &one;
  if (probe) attempt(p, *probe);
  return stuck.set_aside_at.has_value();
}

outbox::progress outbox::flush(const logging_target& to, const sender& send,
                               clock::time_point now) {
  pass p{to, send, now, recipients_of(to)};
  const auto until = clock::now() + std::chrono::seconds(1);
  for (auto& one : waiting) {
    if (due_recipients(p, one).empty()) continue;
    p.made.is_unfinished = clock::now() > until || to.client.stop.stop_requested();
    if (p.made.is_unfinished) break;
    p.made.failure = attempt(p, one);
    if (!p.made.failure) continue;
    if (probe_behind(p, one)) p.made.failure.reset();
    break;
  }
  waiting.remove_if([&](const message& one) { return is_done(p.recipients, one); });
  return p.made;
}

bool outbox::make_room() {
  std::size_t entries = 0;
  for (const auto& one : waiting) entries += one.entries.size();
  if (entries < entries_max) return true;
  // A message that is neither set aside nor behind one that is will make room when it is sent.
  std::set<std::string> held_problems;
  for (const auto& one : waiting) {
    if (!one.set_aside_at && !held_problems.contains(one.problem_id)) return false;
    if (!one.problem_id.empty()) held_problems.insert(one.problem_id);
  }
  const auto oldest = waiting.begin();
  abandon(*oldest, {});
  waiting.erase(oldest);
  return true;
}

}  // namespace muster::notifications
