#include "storage/threads/channel.hpp"
#include "storage/threads/idle_pool.hpp"
#include "storage/threads/published.hpp"
#include "storage/threads/rate_limit.hpp"
#include "storage/threads/shared_map.hpp"

#include <boost/test/unit_test.hpp>

#include <thread>

namespace {

using namespace std::chrono_literals;
namespace storage = muster::storage;

void run_on_four_threads(const std::function<void()>& work) {
  std::array<std::jthread, 4> threads;
  for (auto& one : threads) one = std::jthread(work);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(threads)

BOOST_AUTO_TEST_CASE(reader_keeps_the_published_version_that_it_has_loaded) {
  storage::published<const int> value;
  BOOST_TEST(value.compare_exchange(nullptr, std::make_shared<int>(1)));
  const auto first = value.load();
  value.publish(2);
  BOOST_TEST(!value.compare_exchange(first, std::make_shared<int>(3)));
  BOOST_TEST(*first == 1);
  BOOST_TEST(*value.load() == 2);
}

BOOST_AUTO_TEST_CASE(concurrent_updates_of_a_shared_map_are_not_lost) {
  storage::shared_map<int, int> counts;
  run_on_four_threads([&] {
    for (int n = 0; n < 10'000; ++n) counts.update(n % 2, [](int& count) { ++count; });
  });
  BOOST_TEST(counts.get(0) == 20'000);
  BOOST_TEST(counts.erase(1).value_or(0) == 20'000);
  BOOST_TEST(counts.copy().size() == 1U);
}

BOOST_AUTO_TEST_CASE(expired_entry_of_a_shared_map_is_absent_and_freed_by_the_next_insertion) {
  storage::shared_map<int, std::shared_ptr<int>> cache(1ms);
  const auto value = std::make_shared<int>(7);
  cache.put(1, value);
  std::this_thread::sleep_for(2ms);
  BOOST_TEST(!cache.find(1).has_value());
  BOOST_TEST(cache.copy().empty());
  BOOST_TEST(cache.update(2, [](const auto& created) { return created == nullptr; }));
  BOOST_TEST(value.use_count() == 1);
}

BOOST_AUTO_TEST_CASE(channel_refuses_items_when_full_or_closed_and_delivers_the_rest_in_order) {
  storage::channel<int> items(2);
  const auto never = std::chrono::steady_clock::now() + 1h;
  BOOST_TEST(items.push(5) == 1U);
  BOOST_TEST(items.push(6) == 2U);
  BOOST_TEST(items.push(7) == 0U);
  items.close();
  BOOST_TEST(items.wait_until(never));
  BOOST_TEST(items.take() == std::vector({5, 6}));
  BOOST_TEST(items.push(8) == 0U);
  BOOST_TEST(!items.wait_until(never));
}

BOOST_AUTO_TEST_CASE(consumer_of_a_channel_wakes_for_the_items_of_all_threads) {
  storage::channel<int> items;
  std::size_t taken = 0;
  std::jthread consumer([&] {
    while (items.wait_until(std::chrono::steady_clock::now() + 1h)) taken += items.take().size();
  });
  run_on_four_threads([&] {
    for (int n = 0; n < 10'000; ++n) items.push(n);
  });
  items.close();
  consumer.join();
  BOOST_TEST(taken == 40'000U);
}

BOOST_AUTO_TEST_CASE(rate_limit_gives_concurrent_threads_one_burst_in_total) {
  storage::rate_limit limit(20);
  const auto now = std::chrono::steady_clock::now();
  std::atomic<int> taken = 0;
  run_on_four_threads([&] {
    for (int n = 0; n < 100; ++n) taken += limit.take(now) ? 1 : 0;
  });
  BOOST_TEST(taken == 20);
  BOOST_TEST(!limit.take(now + 49ms));
  BOOST_TEST(limit.take(now + 50ms));
}

BOOST_AUTO_TEST_CASE(idle_pool_returns_the_newest_usable_connection_within_its_bounds) {
  storage::idle_pool<std::unique_ptr<int>> pool({1h, 3, 4});
  for (const int n : {1, 2, 3, 4}) pool.keep("a", std::make_unique<int>(n));  // 4 is one too many
  for (const int n : {5, 6}) pool.keep("b", std::make_unique<int>(n));        // 6 displaces 1
  const auto is_not_three = [](int n) { return n != 3; };
  BOOST_TEST(*pool.take("a", is_not_three) == 2);
  BOOST_TEST(!pool.take("a", is_not_three));
  BOOST_TEST(*pool.take("b", is_not_three) == 6);
}

BOOST_AUTO_TEST_SUITE_END()
