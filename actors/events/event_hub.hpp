#pragma once
#include "actors/events/listener_core.hpp"
#include "actors/events/protocol.hpp"
#include "actors/host/background.hpp"
#include "actors/raft/guarded.hpp"

#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <list>
#include <memory>

namespace muster::events {

struct hub_settings {
  std::function<std::shared_ptr<const state_view>()> view;
  /// A lifecycle event as JSON.
  std::function<std::string(const event&, const state_view&)> render;
  /// A text as its listeners get it.
  std::function<std::string(std::string_view json)> frame;
  raft::stop_member stop;
};

/// How many listen to each kind: who has something to say asks first. Thread-safe.
class audience {
public:
  [[nodiscard]] bool hears(kind what) const { return counts_[static_cast<std::size_t>(what)] != 0; }
  [[nodiscard]] std::size_t all() const { return all_; }
  void change(const listener_wish& wish, int by) {
    all_ += static_cast<std::size_t>(by);
    for (const auto what : wish.kinds)
      counts_[static_cast<std::size_t>(what)] += static_cast<std::size_t>(by);
  }

private:
  std::atomic<std::size_t> all_{0};
  std::array<std::atomic<std::size_t>, kinds> counts_{};
};

/// How others reach the hubs, which share the listeners: one alone would take too long with many.
struct hub_access {
  std::vector<hub_handle> hubs;
  std::shared_ptr<audience> heard;

  template <class Message>
  void tell_all(const Message& m) const {
    for (const auto& hub : hubs) caf::anon_send(hub, m);
  }
  [[nodiscard]] const hub_handle& hub_of(std::uint64_t listener) const {
    return hubs[listener % hubs.size()];
  }
  /// Who has come is told all that is said from then on, also before the hub has its message.
  void come(listen m) const {
    heard->change(m.wish, 1);
    caf::anon_send(hub_of(m.id), std::move(m));
  }
  void go(std::uint64_t listener) const { caf::anon_send(hub_of(listener), leave{listener}); }
  /// Says it if anybody listens. @param make gives the JSON
  template <class F>
  void say(const event_head& head, F make) const {
    if (heard->hears(head.what)) tell_all(said{head, make()});
  }
};

struct hub_state {
  struct place {
    std::uint64_t id;
    std::shared_ptr<sink> to;
    listener who;
    bool is_behind = true;  ///< gets kept events first
    /// When it last had room for more.
    std::chrono::steady_clock::time_point taken = std::chrono::steady_clock::now();
  };
  /// An event on its way out, encoded once for all.
  struct parcel {
    event_head head;
    std::string plain;
    std::string numbered;  ///< with its number, for who resumes
  };
  /// Beside 1,000 listeners writes would take twice as long.
  std::optional<host::background> gives_way;
  hub_settings with;
  std::shared_ptr<audience> heard;
  std::list<place> all;
  std::vector<parcel> waiting;
  bool is_replaying = false;  ///< a `replay` is on its way
  static inline const char* name = "events";
};

/// Tells listeners of this member what happens in the cluster. Detached: it renders, encrypts and
/// writes, which nobody else should wait for.
hub_handle::behavior_type event_hub(hub_handle::stateful_pointer<hub_state> self, hub_settings with,
                                    std::shared_ptr<audience> heard);

}  // namespace muster::events
