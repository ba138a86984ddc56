#include "actors/events/event_hub.hpp"
#include "actors/node/node.hpp"
#include "actors/state/cluster/event_shares.hpp"
#include "actors/state/cluster/kept_events.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/units.hpp"

#include <caf/send.hpp>

/// /1.0/events: WebSockets that hear what happens in the cluster.
namespace muster::http {

namespace {

using events::kind;

constexpr std::pair<std::string_view, kind> event_kinds[]{{"lifecycle", kind::lifecycle},
                                                          {"operation", kind::operation},
                                                          {"logging", kind::logging},
                                                          {"network-acl", kind::acl}};

/// Listens before the handshake is answered: a client that has its answer misses nothing. What is
/// said until then waits.
class socket_sink final : public events::sink {
public:
  socket_sink(const events::hub_access& hubs, std::uint64_t id) : hubs_(hubs), id_(id) {}
  bool send(std::string_view frames) override {
    const std::lock_guard guard(lock_);
    if (to_) return to_->send_frames(frames);
    early_ += frames;
    return early_.size() < early_max;
  }
  [[nodiscard]] std::size_t backlog_bytes() const override {
    const std::lock_guard guard(lock_);
    return to_ ? to_->backlog_bytes() : early_.size();
  }
  void end(std::string_view why) override {
    constexpr unsigned try_again_later = 1013;
    const std::lock_guard guard(lock_);
    if (to_) to_->close(try_again_later, why);
  }
  void open(const std::shared_ptr<websocket>& to) {
    to->on_close = [hubs = hubs_, id = id_] { hubs.go(id); };
    to->disconnect_if_slow();
    const std::lock_guard guard(lock_);
    to_ = to;
    if (!early_.empty()) to_->send_frames(std::exchange(early_, {}));
  }
  void leave_unless_open() {
    const std::lock_guard guard(lock_);
    if (!to_) hubs_.go(id_);
  }

private:
  static constexpr std::size_t early_max = 1u << 20;
  const events::hub_access hubs_;
  const std::uint64_t id_;
  mutable std::mutex lock_;
  std::shared_ptr<websocket> to_;
  std::string early_;
};

result<std::set<kind>> kinds_in(const std::string& types) {
  if (types.empty()) return std::set{kind::lifecycle, kind::operation, kind::logging, kind::acl};
  std::set<kind> all;
  for (const auto& type : units::list(types)) {
    const auto* const at = std::find_if(std::begin(event_kinds), std::end(event_kinds),
                                        [&](const auto& one) { return one.first == type; });
    if (at != std::end(event_kinds))
      all.insert(at->second);
    else
      return fail(errc::bad_request, "\"" + type + "\" isn't a supported event type");
  }
  return all;
}

/// `?since=`: the number of the last event that somebody has had, or "latest".
std::optional<response> check_since(const std::string& since, const state_view& s,
                                    const events::listener_wish& wish, std::uint64_t& after) {
  const auto kept = state::kept_in(s);
  if (since.empty() || since == "latest") return std::nullopt;
  const auto number = units::number(since);
  if (!number) return error(400, "Invalid event number \"" + since + "\"");
  if (*number > kept.last)
    return error(
        400, "There is no event " + since + " yet: the last one is " + std::to_string(kept.last));
  if (!events::can_resume(s, wish, *number)) {
    const auto oldest = state::oldest_event(s);
    auto text =
        "Events after " + since + " are not kept any more: the oldest is " + std::to_string(oldest);
    if (oldest < kept.first)
      text += "; before " + std::to_string(kept.first) +
              " only each project's share is kept, which partial=true returns";
    return error(410, text);
  }
  after = *number;
  return std::nullopt;
}

}  // namespace

/// Nothing is missed from here on, however long the handshake takes.
upgrade_answer api::open_events(const request& r, const caller& who) {
  upgrade_answer answer;
  events::listener_wish wish;
  const auto since = r.parameter("since");
  if (!since.empty() && since != "latest") (void)node_.wait_readable().ok();  // others may be ahead
  const auto view = node_.local_view();
  const auto kept = state::kept_in(*view);
  auto after = kept.last;
  wish.project = project_asked(r);
  wish.all_projects = r.asks("all-projects");
  wish.resumes = !since.empty();
  wish.accepts_gaps = r.asks("partial");
  if (!who.sees(every_project)) wish.seen = who.projects;
  if (who.may == access::restricted && who.roles)
    wish.is_permitted = [roles = who.roles](const events::event_head& e) {
      // Operations carry command lines, and the log belongs to no project.
      return e.what == kind::lifecycle ||
             (!e.project.empty() && roles->role_in(e.project) >= access_role::user);
    };
  auto types = kinds_in(r.parameter("type"));
  if (!wish.all_projects && !who.sees(wish.project))
    answer.refusal = error(403, "not authorized");
  else if (wish.all_projects && r.query.contains("project"))
    answer.refusal = error(400, "Cannot specify a project when requesting all projects");
  else if (!view->find(table::project, {}, wish.project))
    answer.refusal = error(404, "Project not found");
  else if (!types)
    answer.refusal = error(types.error());
  else
    answer.refusal = check_since(since, *view, wish, after);
  if (answer.refusal) return answer;
  wish.kinds = *std::move(types);
  static std::atomic<std::uint64_t> next{1};
  const auto id = next++;
  const auto sink = std::make_shared<socket_sink>(with_.events, id);
  node_.hear_others();
  with_.events.come({id, sink, wish, after});
  // Goes with the answer, also when the client has gone during the handshake.
  const std::shared_ptr<void> place(nullptr, [sink](void*) { sink->leave_unless_open(); });
  answer.take_websocket = [sink, place](const auto& s) { sink->open(s); };
  return answer;
}

}  // namespace muster::http
