#include "actors/reconcile/periodic.hpp"

#include "actors/raft/guarded.hpp"

#include <sys/prctl.h>

namespace muster::workflows {

periodic_handle::behavior_type periodic(periodic_handle::pointer self, periodic_settings with) {
  raft::stop_on_exception(self, with.name, with.stop);
  ::prctl(PR_SET_NAME, with.name);
  self->send(self, reconcile_tick{});
  return {[self, look = std::move(with.reconcile)](reconcile_tick) {
    self->delayed_send(self, look(), reconcile_tick{});
  }};
}

}  // namespace muster::workflows
