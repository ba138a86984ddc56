#include "actors/link/dials/dials.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

using namespace muster::link;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(dials)

BOOST_AUTO_TEST_CASE(concurrent_connection_attempts_are_limited_and_a_slow_peer_does_not_block_other_peers) {
  handshake_slots places;
  const handshake_slots::time now{100s};
  for (int i = 0; i < 3; ++i) BOOST_TEST(places.take(now).has_value());
  const auto last = places.take(now + 1ms);
  BOOST_REQUIRE(last);
  BOOST_TEST(!places.take(now + 2ms).has_value());
  places.release(*last);
  BOOST_TEST(places.take(now + 3ms).has_value());
  BOOST_TEST(!places.take(now + 4ms).has_value());
  const auto later = places.take(now + 1s);
  BOOST_REQUIRE(later);
  places.release(*last);  // this slot has already expired, so releasing it frees nothing
  BOOST_TEST(places.take(now + 1s).has_value());
  BOOST_TEST(places.take(now + 1s).has_value());
  BOOST_TEST(!places.take(now + 1s).has_value());
}

BOOST_AUTO_TEST_CASE(slow_peer_gets_a_longer_timeout_and_a_longer_back_off) {
  dial_retries r;
  BOOST_CHECK(r.handshake_timeout() == 3s);
  BOOST_CHECK(r.retry_delay(7) <= 50ms);
  std::chrono::milliseconds before{0};
  for (int i = 0; i < 3; ++i) {
    r.failed(true);
    BOOST_CHECK(r.retry_delay(0) > before);
    before = r.retry_delay(0);
  }
  BOOST_CHECK(r.handshake_timeout() == 24s);
  for (int i = 0; i < 100; ++i) r.failed(true);
  BOOST_CHECK(r.handshake_timeout() == 30s);
  std::set<std::chrono::milliseconds> all;
  for (std::uint64_t random = 0; random < 10'000; ++random) all.insert(r.retry_delay(random));
  BOOST_TEST(all.size() > 1'000U);
  BOOST_CHECK(*all.begin() >= 4s && *all.rbegin() <= 8s);
  r.succeeded();
  BOOST_CHECK(r.handshake_timeout() == 3s);
}

BOOST_AUTO_TEST_CASE(unreachable_peer_is_redialled_within_a_second) {
  dial_retries r;
  for (int i = 0; i < 100; ++i) r.failed(false);
  for (std::uint64_t random = 0; random < 2'000; ++random)
    BOOST_REQUIRE(r.retry_delay(random) <= 1s);
}

BOOST_AUTO_TEST_SUITE_END()
