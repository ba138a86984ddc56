#include "actors/link/dials/dials.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

using namespace muster::link;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(dials)

BOOST_AUTO_TEST_CASE(concurrent_dials_are_limited_and_a_slow_peer_blocks_no_other) {
  dial_places places;
  const dial_places::time now{100s};
  for (int i = 0; i < 3; ++i) BOOST_TEST(places.take(now).has_value());
  const auto last = places.take(now + 1ms);
  BOOST_REQUIRE(last);
  BOOST_TEST(!places.take(now + 2ms).has_value());
  places.give_back(*last);
  BOOST_TEST(places.take(now + 3ms).has_value());
  BOOST_TEST(!places.take(now + 4ms).has_value());
  const auto later = places.take(now + 1s);
  BOOST_REQUIRE(later);
  places.give_back(*last);  // this slot expired long ago
  BOOST_TEST(places.take(now + 1s).has_value());
  BOOST_TEST(places.take(now + 1s).has_value());
  BOOST_TEST(!places.take(now + 1s).has_value());
}

BOOST_AUTO_TEST_CASE(slow_peer_gets_a_longer_timeout_and_a_longer_back_off) {
  dial_retries r;
  BOOST_CHECK(r.patience() == 3s);
  BOOST_CHECK(r.pause(7) <= 50ms);
  std::chrono::milliseconds before{0};
  for (int i = 0; i < 3; ++i) {
    r.failed(true);
    BOOST_CHECK(r.pause(0) > before);
    before = r.pause(0);
  }
  BOOST_CHECK(r.patience() == 24s);
  for (int i = 0; i < 100; ++i) r.failed(true);
  BOOST_CHECK(r.patience() == 30s);
  std::set<std::chrono::milliseconds> all;
  for (std::uint64_t chance = 0; chance < 10'000; ++chance) all.insert(r.pause(chance));
  BOOST_TEST(all.size() > 1'000U);
  BOOST_CHECK(*all.begin() >= 4s && *all.rbegin() <= 8s);
  r.succeeded();
  BOOST_CHECK(r.patience() == 3s);
}

BOOST_AUTO_TEST_CASE(unreachable_peer_is_redialled_within_a_second) {
  dial_retries r;
  for (int i = 0; i < 100; ++i) r.failed(false);
  for (std::uint64_t chance = 0; chance < 2'000; ++chance) BOOST_REQUIRE(r.pause(chance) <= 1s);
}

BOOST_AUTO_TEST_SUITE_END()
