#pragma once
#include "schemas/basic/strong.hpp"

#include <cstdint>
#include <functional>
#include <set>
#include <utility>
#include <vector>

/// Who starts after whom when a server has come up. Pure.
namespace muster::instances {

struct boot_wish {
  object_id id;
  std::uint64_t priority = 0;  ///< the highest first
  std::uint64_t delay_ms = 0;  ///< from its start to that of the next
};

/// Those of one priority start together, unless one of them wants a pause behind it.
class boot_order {
public:
  static constexpr std::uint64_t before_all = UINT64_MAX;  ///< a priority
  /// A group is not awaited any longer once none of its instances has settled for this time.
  static constexpr std::uint64_t stall_ms_max = 60'000;
  boot_order() = default;
  explicit boot_order(std::vector<boot_wish> all);
  /// Whose turn has not come. @param is_settled it runs, has failed once, or is not wanted any more
  std::set<object_id> held_back(std::uint64_t now_ms,
                                const std::function<bool(object_id)>& is_settled);
  /// Keeps the time in which nothing may start from counting as a stall.
  void postpone_deadline(std::uint64_t now_ms) { progress_ms_ = now_ms; }
  /// Returns the instances that `held_back` has stopped waiting for since the last call.
  std::vector<object_id> take_overdue() { return std::exchange(overdue_, {}); }

private:
  [[nodiscard]] std::size_t end_of_group() const;
  [[nodiscard]] std::set<object_id> ids_from(std::size_t first) const;
  std::vector<boot_wish> all_;
  std::size_t first_ = 0;  ///< of the group whose turn it is
  std::uint64_t not_before_ms_ = 0;
  std::size_t awaited_ = 0;        ///< the unsettled instances of that group
  std::uint64_t progress_ms_ = 0;  ///< when `awaited_` last changed
  std::vector<object_id> overdue_;
};

}  // namespace muster::instances
