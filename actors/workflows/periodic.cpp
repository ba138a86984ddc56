#include "actors/workflows/periodic.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/workflows/context.hpp"

namespace muster::workflows {

periodic_handle::behavior_type periodic(periodic_handle::pointer self, periodic_settings with) {
  raft::stop_on_exception(self, with.name, with.stop);
  self->send(self, reconcile_tick{});
  return {[self, look = std::move(with.reconcile)](reconcile_tick) {
    self->delayed_send(self, look(), reconcile_tick{});
  }};
}

bool is_leader_with_quorum(const context& ctx) {
  const auto running = ctx.server().now();
  return running && (*running)->board().raft.now == raft::role::leader && (*running)->has_leader();
}

}  // namespace muster::workflows
