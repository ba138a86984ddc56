#include "storage/threads/resource_lock.hpp"

#include <boost/test/unit_test.hpp>

#include <future>

using muster::storage::resource_lock;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(resource_locks)

BOOST_AUTO_TEST_CASE(lock_excludes_others_from_the_same_resource_only) {
  const resource_lock held("a");
  BOOST_TEST(!resource_lock::if_free("a"));
  BOOST_TEST(!resource_lock("a", 5ms));
  BOOST_TEST(!resource_lock::if_free("a"));  // a failed attempt has released nothing
  BOOST_TEST(!!resource_lock::if_free("b"));
}

BOOST_AUTO_TEST_CASE(waiting_thread_gets_the_lock_when_its_last_owner_releases_it) {
  resource_lock first("a");
  resource_lock second(std::move(first));
  auto waiter = std::async(std::launch::async, [] { return !!resource_lock("a", 60s); });
  BOOST_CHECK(waiter.wait_for(20ms) == std::future_status::timeout);
  second.unlock();
  BOOST_TEST(waiter.get());
}

BOOST_AUTO_TEST_SUITE_END()
