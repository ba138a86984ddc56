#pragma once
#include "schemas/row_changes.hpp"
#include "storage/threads/channel.hpp"

#include <utility>
#include <vector>

namespace muster::scheduler {

/// Records of profiles and instances that nobody has looked at since they changed: who places an
/// instance does, and writes wake nobody. Thread-safe.
class changed_rows {
public:
  struct all {
    std::map<row_key, row_ptr> profiles;  ///< null: gone
    /// In their order: one that came and went has taken what was reserved for it.
    std::vector<std::pair<row_key, row_ptr>> instances;
    bool are_hosts_others = false;  ///< records of members or pools have changed, too
    [[nodiscard]] std::size_t size() const { return profiles.size() + instances.size(); }
  };

  /// True: they are many, and somebody should look.
  bool put(const row_changes& changes) {
    bool are_many = false;
    for (const auto where : {table::profile, table::instance, table::member, table::storage_pool})
      for (auto at = changes.rows.lower_bound({where, {}, {}});
           at != changes.rows.end() && at->first.where == where; ++at)
        if (waiting_.push(*at) == many) are_many = true;
    return are_many;
  }
  all take() {
    all taken;
    for (auto& [key, row] : waiting_.take())
      if (key.where == table::profile)
        taken.profiles.insert_or_assign(key, std::move(row));
      else if (key.where == table::instance)
        taken.instances.emplace_back(key, std::move(row));
      else
        taken.are_hosts_others = true;
    return taken;
  }

private:
  static constexpr std::size_t many = 1000;
  storage::channel<std::pair<row_key, row_ptr>> waiting_;
};

}  // namespace muster::scheduler
