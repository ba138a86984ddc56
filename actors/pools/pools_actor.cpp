#include "actors/pools/pools_actor.hpp"

#include "actors/raft/guarded.hpp"

namespace muster::keeper {

namespace {

constexpr std::chrono::milliseconds pass_period{3000};
constexpr std::chrono::milliseconds period_until_first_pass{500};
constexpr unsigned periods_per_retry = 3;

void start_pending_pass(pools_handle::stateful_pointer<pools_state> self,
                        const reconcile::work_starter& start) {
  auto& state = self->state;
  if (!state.pools || !state.pending) return;
  const bool is_periodic = state.pending->is_periodic;
  const bool retries_failures = is_periodic && state.periods++ % periods_per_retry == 0;
  state.pending.reset();
  reconcile::run_worker(self, start, [=, pools = std::exchange(state.pools, nullptr)] {
    try {
      run_pool_pass(*pools, retries_failures);
    } catch (const std::exception& e) {
      pools->with->log(std::string("Failed to reconcile the storage pools, retrying: ") + e.what());
    }
    return pass_done{pools, is_periodic};
  });
}

}  // namespace

pools_handle::behavior_type pools_actor(pools_handle::stateful_pointer<pools_state> self,
                                        keeper_settings with,
                                        const reconcile::work_starter& start) {
  raft::stop_on_exception(self, "storage pools", with.stop);
  self->state.pools = std::make_shared<keeper_state>();
  self->state.pools->made = std::make_unique<made_files>(with.data_dir, table::storage_pool);
  self->state.pools->with = std::make_shared<const keeper_settings>(std::move(with));
  self->send(self, reconcile_pools{true});
  return {[=](const reconcile_pools& m) {
            if (!self->state.pending || m.is_periodic) self->state.pending = m;
            start_pending_pass(self, start);
          },
          [=](const pass_done& m) {
            if (m.was_periodic)
              self->delayed_send(self,
                                 m.pools->looked_in.empty() ? period_until_first_pass : pass_period,
                                 reconcile_pools{true});
            self->state.pools = m.pools;
            start_pending_pass(self, start);
          }};
}

void subscribe(reconcile::subscriptions& to, const pools_handle& actor) {
  to.add({table::storage_pool, table::network, table::leftover, table::member},
         [actor] { caf::anon_send(actor, reconcile_pools{}); });
}

}  // namespace muster::keeper
