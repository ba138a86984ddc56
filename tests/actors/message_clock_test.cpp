#include "actors/link/caf_system.hpp"

#include <boost/test/unit_test.hpp>
#include <caf/actor_system.hpp>
#include <caf/scoped_actor.hpp>

#include <algorithm>
#include <chrono>
#include <vector>

using namespace std::chrono_literals;

namespace {

using steady = std::chrono::steady_clock;

struct with_system {
  muster::link::daemon_caf_config config{1};
  caf::actor_system system{config};
  caf::scoped_actor self{system};

  /// Returns -1 if no number arrives.
  int next_number(std::chrono::milliseconds timeout = 60s) {
    int number = -1;
    self->receive([&](int received) { number = received; }, caf::after(timeout) >> [] {});
    return number;
  }
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(messages_arrive_in_the_order_of_their_due_times_and_never_early,
                        with_system) {
  const auto began = steady::now();
  for (const int delay_ms : {600, 10, 300, 0, 310, 190})
    self->scheduled_send(self, began + std::chrono::milliseconds(delay_ms), delay_ms);
  std::vector<int> received;
  for (int n = 0; n < 6; ++n) {
    received.push_back(next_number());
    BOOST_TEST((steady::now() - began) / 1ms >= received.back());
  }
  BOOST_TEST(std::is_sorted(received.begin() + 2, received.end()));
  std::ranges::sort(received);
  BOOST_TEST(received == (std::vector{0, 10, 190, 300, 310, 600}));
}

BOOST_FIXTURE_TEST_CASE(a_short_delay_overtakes_a_long_delay_that_is_awaited, with_system) {
  self->delayed_send(self, 1h, 1);
  BOOST_TEST(next_number(50ms) == -1);
  self->delayed_send(self, 1ms, 2);
  BOOST_TEST(next_number() == 2);
}

BOOST_FIXTURE_TEST_CASE(times_at_the_ends_of_the_range_are_accepted, with_system) {
  self->scheduled_send(self, steady::time_point::max(), 1);
  self->scheduled_send(self, steady::time_point::min(), 2);
  BOOST_TEST(next_number() == 2);
  BOOST_TEST(next_number(50ms) == -1);
}
