#pragma once
#include "schemas/row_changes.hpp"

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>

namespace muster::reconcile {

/// A number that starts at 1, and rises after each change of the subscribed tables. Read it before
/// taking the view from which records are cached, so that no change is missed.
using change_counter = std::shared_ptr<const std::atomic<std::uint64_t>>;

/// Tells each concern about the changes of the tables that it reads. Filled before the member
/// starts, and only read afterwards.
class subscriptions {
public:
  struct subscription {
    std::vector<table> tables;  ///< empty: all tables
    /// Runs on the applier's thread, so it should only send a message.
    std::function<void(const row_changes&)> on_change;
    /// Called when a member starts or a snapshot replaces the state: any record may have changed.
    std::function<void()> on_replace{};
  };
  void add(subscription one) { all_.push_back(std::move(one)); }
  /// Subscribes a function that does not need to know what has changed.
  void add(std::vector<table> tables, const std::function<void()>& on_any_change) {
    add({std::move(tables), [on_any_change](const row_changes&) { on_any_change(); },
         on_any_change});
  }
  /// Returns a counter that rises when one of `tables` changes (empty: any table). An actor that
  /// runs on a timer uses the counter to reread its records only after a change.
  change_counter count_changes(std::vector<table> tables) {
    auto counter = std::make_shared<std::atomic<std::uint64_t>>(1);
    add(std::move(tables), [counter] { ++*counter; });
    return counter;
  }

  void publish(const row_changes& changes) const {
    const auto is_touched = [&](table one) { return touches(changes, one); };
    for (const auto& one : all_)
      if (one.tables.empty() || std::ranges::any_of(one.tables, is_touched)) one.on_change(changes);
  }
  void publish_replacement() const {
    for (const auto& one : all_)
      if (one.on_replace) one.on_replace();
  }

private:
  std::vector<subscription> all_;
};

}  // namespace muster::reconcile
