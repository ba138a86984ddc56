#include "actors/reconcile/request.hpp"
#include "actors/reconcile/subscriptions.hpp"

#include <boost/test/unit_test.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

using namespace muster;
using namespace std::chrono_literals;

namespace {

using multiplier = caf::typed_actor<caf::replies_to<int>::with<int>>;

/// Replies with the number times `factor`, but never replies to 0. The factor is an argument,
/// because CAF 0.17 dereferences a null pointer when it spawns a function without arguments.
multiplier::behavior_type multiplying_actor(multiplier::pointer self, int factor) {
  return {[self, factor](int number) {
    auto reply = self->make_response_promise<int>();
    if (number != 0) reply.deliver(factor * number);
    return reply;
  }};
}

}  // namespace

BOOST_AUTO_TEST_CASE(request_returns_the_reply_or_nothing_if_the_actor_is_silent_or_has_ended) {
  caf::actor_system_config config;
  caf::actor_system system(config);
  const auto actor = system.spawn(multiplying_actor, 2);
  BOOST_TEST(!reconcile::request<int>(actor, 0, 20ms));
  BOOST_TEST(reconcile::request<int>(actor, 21, 1h).value_or(0) == 42);
  caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
  BOOST_TEST(!reconcile::request<int>(actor, 21, 5s));
}

BOOST_AUTO_TEST_CASE(change_counter_rises_only_for_its_tables_and_for_a_replaced_state) {
  reconcile::subscriptions all;
  const auto vaults = all.count_changes({table::vault});
  const auto everything = all.count_changes({});
  row_changes changes;
  changes.rows[{table::profile, {}, {}}];
  all.publish(changes);
  BOOST_TEST(vaults->load() == 1U);
  BOOST_TEST(everything->load() == 2U);
  changes.rows[{table::vault, {}, {}}];
  all.publish(changes);
  BOOST_TEST(vaults->load() == 2U);
  all.publish_replacement();
  BOOST_TEST(vaults->load() == 3U);
}
