#pragma once
#include "schemas/basic/strong.hpp"

#include <cstdint>
#include <functional>
#include <set>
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
  boot_order() = default;
  explicit boot_order(std::vector<boot_wish> all);
  /// Whose turn has not come. @param is_settled it runs, has failed once, or is not wanted any more
  std::set<object_id> held_back(std::uint64_t now_ms,
                                const std::function<bool(object_id)>& is_settled);

private:
  [[nodiscard]] std::size_t end_of_group() const;
  [[nodiscard]] std::set<object_id> ids_from(std::size_t first) const;
  std::vector<boot_wish> all_;
  std::size_t first_ = 0;  ///< of the group whose turn it is
  std::uint64_t not_before_ms_ = 0;
};

}  // namespace muster::instances
