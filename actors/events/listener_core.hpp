#pragma once
#include "schemas/records.hpp"
#include "schemas/state_view.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

/// Who hears which events, and what was kept for whoever comes back. Pure.
namespace muster::events {

/// `acl`: what rules of networks have let through, or not.
enum class kind : std::uint8_t { lifecycle, operation, logging, acl };
constexpr std::size_t kinds = 4;

/// What decides who hears an event.
struct event_head {
  kind what = kind::lifecycle;
  std::string project;  ///< empty: of the server, shown to all
  /// Of lifecycle events: 1, 2, 3 … the same on every member. 0: the log does not have it.
  std::uint64_t number = 0;
};

struct listener_wish {
  std::set<kind> kinds{};
  std::string project{};
  bool all_projects = false;
  /// All whose events may be heard; then none of the server. None: there is no bound.
  std::optional<std::vector<std::string>> seen{};
  /// Is told the numbers of lifecycle events, and marks where none is for it: it can come back
  /// later and miss nothing.
  bool resumes = false;
  /// Takes the events that are still kept even if others between them were dropped.
  bool accepts_gaps = false;
  /// If set, decides which events the roles of the client permit.
  std::function<bool(const event_head&)> is_permitted{};
};

enum class delivery : std::uint8_t { nothing, event, mark };

/// Where one listener stands.
class listener {
public:
  /// @param after the last lifecycle event that it has had, or does not want
  listener(listener_wish wish, std::uint64_t after) : wish_(std::move(wish)), at_(after) {}
  /// What it gets of an event; each lifecycle event once, however often it is offered.
  delivery take(const event_head& e);
  [[nodiscard]] const listener_wish& wish() const { return wish_; }
  [[nodiscard]] std::uint64_t at() const { return at_; }

private:
  [[nodiscard]] bool hears(const event_head& e) const;
  listener_wish wish_;
  std::uint64_t at_;
  std::uint64_t unmarked_ = 0;  ///< lifecycle events that were not for it, since it was told one
};

/// Returns whether a listener can resume after this event: every later event for it is kept, or it
/// accepts gaps.
bool can_resume(const state_view& s, const listener_wish& wish, std::uint64_t after);
/// Returns the next `most` kept events after this number, or nothing if the listener cannot resume
/// there.
std::optional<std::vector<event>> events_after(const state_view& s, std::uint64_t after,
                                               std::size_t most,
                                               const listener_wish& wish = {.all_projects = true});

}  // namespace muster::events
