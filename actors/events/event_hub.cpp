#include "actors/events/event_hub.hpp"

#include "schemas/basic/metrics.hpp"

#include <algorithm>
#include <pthread.h>

namespace muster::events {

namespace {

constexpr std::size_t replayed_at_once = 256;
constexpr std::size_t backlog_max = 256u << 10;  ///< then whoever comes back gets the rest later
constexpr std::chrono::milliseconds replay_pause{10};
constexpr std::chrono::seconds patience{30};  ///< with who comes back and takes nothing

std::string with_number(const std::string& json, std::uint64_t number) {
  return json.substr(0, json.size() - 1) + ",\"number\":" + std::to_string(number) + "}";
}

std::string mark(const hub_settings& with, std::uint64_t number) {
  return with.frame("{\"type\":\"mark\",\"number\":" + std::to_string(number) + "}");
}

hub_state::parcel pack(const hub_settings& with, const event& e, const state_view& view) {
  const auto json = with.render(e, view);
  return {{kind::lifecycle, e.project, e.number},
          with.frame(json),
          with.frame(with_number(json, e.number))};
}

/// What the listener gets of these. Who is behind gets lifecycle events from what is kept.
std::string frames_for(const hub_settings& with, listener& who, bool is_behind,
                       const std::vector<hub_state::parcel>& all) {
  std::string frames;
  for (const auto& p : all) {
    if (is_behind && p.head.number != 0) continue;
    const auto given = who.take(p.head);
    if (given == delivery::mark) frames += mark(with, p.head.number);
    if (given == delivery::event)
      frames += who.wish().resumes && p.head.number != 0 ? p.numbered : p.plain;
  }
  return frames;
}

void forget(hub_state& s, std::list<hub_state::place>::iterator at) {
  s.heard->change(at->who.wish(), -1);
  s.all.erase(at);
}

/// Does that for each, and forgets those for whom it says no.
template <class F>
void for_each(hub_state& s, F stays) {
  for (auto at = s.all.begin(); at != s.all.end();) {
    const auto next = std::next(at);
    if (!stays(*at)) forget(s, at);
    at = next;
  }
}

void send_all(hub_state& s) {
  const auto parcels = std::exchange(s.waiting, {});
  for_each(s, [&](hub_state::place& p) {
    const auto frames = frames_for(s.with, p.who, p.is_behind, parcels);
    if (frames.empty() || p.to->send(frames)) return true;
    counts().events_cut.fetch_add(1, std::memory_order_relaxed);
    return false;
  });
}

/// Events that came while others were sent go out together.
void put(hub_handle::stateful_pointer<hub_state> self, hub_state::parcel p) {
  if (self->state.waiting.empty()) self->send(self, send_out{});
  self->state.waiting.push_back(std::move(p));
}

void take(hub_handle::stateful_pointer<hub_state> self, const std::vector<event>& events) {
  auto& s = self->state;
  if (!s.heard->hears(kind::lifecycle)) return;
  const auto view = s.with.view();
  for (const auto& e : events) put(self, pack(s.with, e, *view));
}

/// False, and it is told so, once it has taken nothing for too long.
bool may_take_more(hub_state::place& p) {
  const auto now = std::chrono::steady_clock::now();
  if (p.to->backlog_bytes() <= backlog_max) p.taken = now;
  if (now - p.taken < patience) return true;
  counts().events_cut.fetch_add(1, std::memory_order_relaxed);
  p.to->end("the client reads events too slowly");
  return false;
}

/// The next events of what was kept; what comes meanwhile is among them. False: it has gone.
bool catch_up(hub_state& s, hub_state::place& p) {
  if (!may_take_more(p)) return false;
  if (p.to->backlog_bytes() > backlog_max) return true;
  const auto view = s.with.view();
  const auto next = events_after(*view, p.who.at(), replayed_at_once, p.who.wish());
  if (!next) {
    p.to->end("events after " + std::to_string(p.who.at()) + " are no longer stored");
    return false;
  }
  std::vector<hub_state::parcel> parcels;
  for (const auto& e : *next) parcels.push_back(pack(s.with, e, *view));
  auto frames = frames_for(s.with, p.who, false, parcels);
  p.is_behind = next->size() == replayed_at_once;
  if (!p.is_behind && p.who.wish().resumes) frames += mark(s.with, p.who.at());
  return frames.empty() || p.to->send(frames);
}

void replay_all(hub_handle::stateful_pointer<hub_state> self) {
  auto& s = self->state;
  bool more = false;
  for_each(s, [&](hub_state::place& p) {
    const bool stays = !p.is_behind || catch_up(s, p);
    more |= stays && p.is_behind;
    return stays;
  });
  if (more && !std::exchange(s.is_replaying, true))
    self->delayed_send(self, replay_pause, replay{});
}

}  // namespace

hub_handle::behavior_type event_hub(hub_handle::stateful_pointer<hub_state> self, hub_settings with,
                                    std::shared_ptr<audience> heard) {
  ::pthread_setname_np(::pthread_self(), "events");
  self->state.gives_way.emplace();
  raft::stop_on_exception(self, "event hub", with.stop);
  self->state.with = std::move(with);
  self->state.heard = std::move(heard);
  return {
      [=](const listen& m) {
        auto& s = self->state;
        send_all(s);
        s.all.push_back({m.id, m.to, listener(m.wish, m.after)});
        replay_all(self);
      },
      [=](const leave& m) {
        auto& all = self->state.all;
        const auto at =
            std::find_if(all.begin(), all.end(), [&](const auto& one) { return one.id == m.id; });
        if (at != all.end()) forget(self->state, at);
      },
      [=](const happened& m) { take(self, m.events); },
      [=](const said& m) { put(self, {m.head, self->state.with.frame(m.json), {}}); },
      [=](state_replaced) {
        for (auto& p : self->state.all) p.is_behind = p.who.wish().kinds.contains(kind::lifecycle);
        replay_all(self);
      },
      [=](send_out) { send_all(self->state); },
      [=](replay) {
        self->state.is_replaying = false;
        replay_all(self);
      },
      [=](const link::inspect& m) {
        m.answer({{"listeners", std::to_string(self->state.heard->all())}});
      },
  };
}

}  // namespace muster::events
