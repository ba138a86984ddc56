#pragma once
#include "actors/workflows/context.hpp"
#include "storage/threads/shared_map.hpp"

/// Transfers the log of an application container to the container's new member. A failure is
/// logged, and does not keep the container from moving.
namespace muster::workflows {

struct fetched_log {
  /// The instance's generation after the move. The generation rises with each change of owner.
  std::uint64_t generation = 0;
  std::string text;
  clock::time_point fetched_at;
};

/// The logs of the instances that are moving to this member.
struct fetched_logs {
  storage::shared_map<object_id, fetched_log> by_instance;
};

/// On the old member, before the move: asks the new member to fetch the instance's log.
void offer_log(const context& ctx, const caller& by, const instance& i, const member& to);
/// On the new member: fetches the log from the instance's owner, and holds it in memory.
status fetch_log(const context& ctx, const caller& by, const instance& i);
/// On the new member, before the instance's first start: writes the log that `fetch_log` fetched to
/// disk.
void store_fetched_log(const context& ctx, const instance& i);

}  // namespace muster::workflows
