#pragma once
#include "actors/workflows/volumes/volume_work.hpp"

/// Copies, refreshes or moves custom volumes to other names, projects, pools and members. The files
/// are transferred first; then a single log entry assigns them to a volume.
namespace muster::workflows {

/// A planned transfer of a volume. `old_uuids` lists the directories to transfer and `new_uuids`
/// their destinations, the volume's own directory first. If the lists are empty, the files stay in
/// place.
struct volume_transfer {
  volume of;                ///< the source volume
  bool is_at_rest = false;  ///< whether the source is a snapshot, which cannot change
  std::string from_pool;
  member to;
  std::string to_pool;
  std::vector<std::string> old_uuids;
  std::vector<std::string> new_uuids;
  std::vector<std::string> replaced{};  ///< old directories of a refreshed volume
  remake_object what{};
  bool is_move = false;
};

/// A function that plans the requested volume transfer from the given cluster state.
using planner = std::function<result<volume_transfer>(const state_view&)>;

/// Starts a volume transfer as an operation. `plan` is called again once the source is locked, so
/// that the transfer uses the cluster state of that time.
result<node::operation> begin_volume_transfer(const context& ctx, const caller& by,
                                              const state_view& s, const char* description,
                                              const planner& plan);

}  // namespace muster::workflows
