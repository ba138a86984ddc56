#include "http/resources/operations/remote_operations.hpp"

#include "actors/node/operations.hpp"
#include "actors/node/secrets.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"

#include <algorithm>
#include <array>
#include <condition_variable>

namespace muster::http {

namespace {

constexpr auto report_interval = std::chrono::seconds(1);
constexpr int times_silent_max = 10;
/// Once in this many polls, `compare` asks the other members about their operations.
constexpr int compared_every = 5;
constexpr std::size_t reported_max = 10'000;
constexpr std::size_t ends_kept = 1'000;
constexpr std::array kept_fields{"id",         "class",      "description",
                                 "created_at", "updated_at", "location"};

/// Builds the failure event for an operation that was lost with its member, in the form that the
/// member would have sent.
std::string as_lost(const json_object& event) {
  const auto o = event.object("metadata");
  const auto where = o.text("location");
  json_writer w;
  w.begin_object().field("type", "operation").field("timestamp", event.text("timestamp"));
  w.key("metadata").begin_object();
  for (const char* same : kept_fields) w.field(same, o.text(same));
  w.field("status", "Failure").field("status_code", static_cast<int>(node::op_status::failure));
  w.key("resources").begin_object().end_object().key("metadata").null();
  w.field("may_cancel", false);
  w.field("err", "Cluster member \"" + where +
                     "\" ran the operation and is offline: the operation may have taken effect; "
                     "check the result before you retry");
  w.end_object().field("location", where).field("project", event.text("project"));
  return w.end_object().take();
}

/// Builds the final event of an operation whose real final event this member has missed.
/// @param operation the JSON of the operation, as its member reports it
std::string as_ended(const json_object& event, const std::string& operation) {
  json_writer w;
  w.begin_object().field("type", "operation");
  w.field("timestamp", json_at(operation, "updated_at").value_or("")).key("metadata");
  w.raw(operation);
  w.field("location", event.text("location")).field("project", event.text("project"));
  return w.end_object().take();
}

}  // namespace

remote_operations::remote_operations(std::function<std::set<member_id>()> online, member_query ask,
                                     event_sink report)
    : online_(std::move(online)),
      ask_(std::move(ask)),
      report_(std::move(report)),
      watch_([this](const std::stop_token& s) {
        std::mutex pause;
        std::condition_variable_any ended;
        std::unique_lock guard(pause);
        for (int polls = 1; !s.stop_requested(); ++polls) {
          ended.wait_for(guard, s, report_interval, [] { return false; });
          check_members();
          if (polls % compared_every == 0) compare();
        }
      }) {}

void remote_operations::on_event(const std::string& event_json) {
  const auto event = json_object::parse(event_json);
  if (!event) return;
  const auto o = event->object("metadata");
  const auto id = o.text("id");
  const std::lock_guard guard(lock_);
  if (o.number("status_code") >= static_cast<int>(node::op_status::success)) {
    all_.erase(id);
    ended_.push_back(id);
    if (ended_.size() > ends_kept) ended_.pop_front();
  } else if (all_.size() < reported_max) {
    all_[id] = {event_json};
  }
}

void remote_operations::expect(const std::string& project, const std::string& answer) {
  const auto body = json_object::parse(answer);
  if (!body) return;
  const auto o = body->object("metadata");
  const auto id = o.text("id");
  if (id.empty() || o.number("status_code") >= static_cast<int>(node::op_status::success)) return;
  json_writer w;
  w.begin_object().field("timestamp", o.text("updated_at")).key("metadata").begin_object();
  for (const char* same : kept_fields) w.field(same, o.text(same));
  w.end_object().field("location", o.text("location")).field("project", project);
  const std::lock_guard guard(lock_);
  if (all_.size() < reported_max && std::find(ended_.begin(), ended_.end(), id) == ended_.end())
    all_.try_emplace(id, running{w.end_object().take()});
}

void remote_operations::check_members() {
  const auto online = online_();
  std::vector<std::string> lost;
  {
    const std::lock_guard guard(lock_);
    for (auto at = all_.begin(); at != all_.end();) {
      auto& [id, one] = *at;
      ++one.polls;
      one.silent_polls = online.contains(node::member_of_uuid(id)) ? 0 : one.silent_polls + 1;
      const bool is_lost = one.silent_polls > times_silent_max;
      if (is_lost) lost.push_back(std::move(one.event));
      at = is_lost ? all_.erase(at) : std::next(at);
    }
  }
  for (const auto& event : lost)
    if (const auto was = json_object::parse(event)) report_(was->text("project"), as_lost(*was));
}

void remote_operations::publish_end(const std::string& id, const std::string& event_json) {
  {
    const std::lock_guard guard(lock_);
    // The operation's member has reported the end meanwhile.
    if (all_.erase(id) == 0) return;
  }
  if (const auto event = json_object::parse(event_json))
    report_(event->text("project"), event_json);
}

/// Asks online members about their operations that have sent no event for a while, and publishes
/// the end of those that have finished or vanished. Members that do not answer are asked again
/// later.
void remote_operations::compare() {
  const auto online = online_();
  std::map<member_id, std::map<std::string, std::string>> events;
  {
    const std::lock_guard guard(lock_);
    for (const auto& [id, one] : all_)
      if (const auto on = node::member_of_uuid(id);
          one.polls >= compared_every && online.contains(on))
        events[on][id] = one.event;
  }
  std::vector<std::pair<member_id, std::string>> targets;
  targets.reserve(events.size());
  for (const auto& [on, its] : events)
    targets.emplace_back(on, "/internal/operations?projects=true");
  if (targets.empty()) return;
  const auto said = ask_(targets);
  for (std::size_t i = 0; i < targets.size(); ++i) {
    const auto known = said[i] ? json_object::parse(*said[i], limits::answer_bytes_max)
                               : result<json_object>(fail(errc::unavailable, "no answer"));
    if (!known) continue;
    for (const auto& [id, event] : events[targets[i].first])
      if (const auto was = json_object::parse(event); was && !known->has(id))
        publish_end(id, as_lost(*was));
      else if (const auto now = known->object(id).text("json");
               was && units::number(json_at(now, "status_code").value_or("")).value_or(0) >=
                          static_cast<std::uint64_t>(node::op_status::success))
        publish_end(id, as_ended(*was, now));
  }
}

}  // namespace muster::http
