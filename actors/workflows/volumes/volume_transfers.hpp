#pragma once
#include "actors/workflows/volumes/volume_work.hpp"

/// Copies, refreshes or moves custom volumes to other names, projects, pools and members. The files
/// are transferred first; then a single log entry assigns them to a volume.
namespace muster::workflows {

/// The directories to transfer, each with its destination, the volume's own first. If there are
/// none, the files stay in place.
struct volume_transfer {
  volume of;                ///< the source volume
  bool is_at_rest = false;  ///< the source is a snapshot, which cannot change
  std::string from_pool;
  member to;
  std::string to_pool;
  std::vector<std::string> old_uuids;
  std::vector<std::string> new_uuids;
  std::vector<std::string> replaced{};  ///< old directories of a refreshed volume
  remake_object what{};
  bool is_move = false;
};

/// Plans the requested transfer against a state.
using planner = std::function<result<volume_transfer>(const state_view&)>;

/// Starts the transfer as an operation. `plan` is called again when the transfer's turn comes, so
/// that it uses the state of that time.
result<node::operation> begin_volume_transfer(const context& ctx, const caller& by,
                                              const state_view& s, const char* description,
                                              const planner& plan);

}  // namespace muster::workflows
