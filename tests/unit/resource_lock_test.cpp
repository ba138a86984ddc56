#include "storage/threads/resource_lock.hpp"

#include "schemas/basic/log_lines.hpp"
#include "storage/threads/tasks.hpp"
#include "storage/threads/waits.hpp"

#include <boost/test/unit_test.hpp>

#include <future>
#include <latch>

using muster::storage::lock_kind;
using muster::storage::resource_lock;
using namespace std::chrono_literals;

namespace {

namespace threads = muster::storage;

/// Collects the log lines while it exists.
struct captured_log {
  static inline std::mutex mutex;
  static inline std::string text;

  captured_log() {
    text.clear();
    muster::line_writer = [](muster::log_part, muster::log_level, const std::string& line) {
      const std::lock_guard guard(mutex);
      text += line + "\n";
    };
  }
  ~captured_log() { muster::line_writer = nullptr; }
  captured_log(const captured_log&) = delete;
  captured_log& operator=(const captured_log&) = delete;

  static bool contains(const std::string& part) {
    const std::lock_guard guard(mutex);
    return text.find(part) != std::string::npos;
  }
};

std::chrono::steady_clock::time_point in_a_minute() { return std::chrono::steady_clock::now() + 60s; }

bool is_listed(const std::string& name, const std::string& awaited) {
  return std::ranges::any_of(threads::running_tasks(), [&](const auto& one) { return one.name == name && one.awaited == awaited; });
}

bool becomes_listed(const std::string& name, const std::string& awaited) {
  return threads::wait_until(in_a_minute(), "the task", threads::every(1ms), [&] { return is_listed(name, awaited); }).ok();
}

}  // namespace

BOOST_AUTO_TEST_SUITE(resource_locks)

BOOST_AUTO_TEST_CASE(lock_excludes_others_from_the_same_resource_only) {
  const resource_lock held(lock_kind::vault, "a", 60s);
  BOOST_TEST(!resource_lock::if_free(lock_kind::vault, "a"));
  const resource_lock late(lock_kind::vault, "a", 5ms);
  BOOST_TEST(!late);
  BOOST_TEST(late.error().detail == "Timed out waiting for another run, check or key rotation of the vault: try again later");
  BOOST_TEST(!resource_lock::if_free(lock_kind::vault, "a"));  // a failed attempt has released nothing
  BOOST_TEST(!!resource_lock::if_free(lock_kind::vault, "b"));
  BOOST_TEST(!!resource_lock::if_free(lock_kind::limits, "a"));
}

BOOST_AUTO_TEST_CASE(waiting_thread_gets_the_lock_when_its_last_owner_releases_it) {
  resource_lock first(lock_kind::rebalancing, "a", 60s);
  resource_lock second(std::move(first));
  auto waiter = threads::start_task("waiter", [] { return !!resource_lock(lock_kind::rebalancing, "a", 60s); });
  BOOST_TEST(becomes_listed("waiter", "another rebalancing"));
  BOOST_TEST(!waiter.wait_for(20ms));
  second.unlock();
  BOOST_TEST(waiter.get());
}

BOOST_AUTO_TEST_CASE(no_waiter_is_forgotten_when_many_threads_share_a_lock) {
  int count = 0;
  std::vector<threads::task<>> all(8);
  for (auto& one : all)
    one = threads::start_task("counter", [&] {
      for (int n = 0; n < 2000; ++n)
        if (const resource_lock held(lock_kind::limits, "shared", 60s); held) ++count;
    });
  for (auto& one : all) one.get();
  BOOST_TEST(count == 16'000);
}

BOOST_AUTO_TEST_CASE(only_a_wait_against_the_order_of_kinds_is_reported) {
  const captured_log log;
  {
    const resource_lock outer(lock_kind::replica_sync, "a", 60s);
    const resource_lock inner(lock_kind::replica_store, "a", 60s);
    BOOST_TEST(!!resource_lock::if_free(lock_kind::shutdown, ""));
    threads::start_task("other thread", [] { const resource_lock own(lock_kind::shutdown, "", 60s); }).get();
    BOOST_TEST(captured_log::text.empty());
  }
  const resource_lock inner(lock_kind::replica_store, "a", 60s);
  BOOST_TEST(!!resource_lock(lock_kind::replica_sync, "a", 60s));
  BOOST_TEST(captured_log::contains("Concurrency rule broken: a thread waits for another sync of the replica, and holds"));
  inner.hand_over();
  BOOST_TEST(!!resource_lock(lock_kind::sql_engine, "", 60s));
  BOOST_TEST(!captured_log::contains("SQL"));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(tasks_and_waits)

BOOST_AUTO_TEST_CASE(group_runs_its_limit_at_once_and_the_rest_in_order) {
  threads::task_group group("test", 1);
  std::latch gate(1);
  std::string order;
  group.run("first", [&] {
    gate.wait();
    order += "a";
  });
  for (const char* letter : {"b", "c"}) group.run(letter, [&order, letter] { order += letter; });
  BOOST_TEST(becomes_listed("first", ""));
  BOOST_TEST(!is_listed("b", ""));
  gate.count_down();
  BOOST_REQUIRE(group.wait_until_idle(in_a_minute()));
  BOOST_TEST(order == "abc");
  BOOST_TEST(!is_listed("first", ""));
}

BOOST_AUTO_TEST_CASE(cancelled_group_wakes_its_tasks_and_discards_the_queue) {
  threads::task_group group("test", 1);
  bool has_slept = true;
  bool has_run = false;
  group.run("sleeper", [&, stop = group.stop_token()] { has_slept = threads::pause(1h, "the morning", stop); });
  group.run("queued", [&] { has_run = true; });
  BOOST_TEST(becomes_listed("sleeper", "the morning"));
  group.cancel();
  group.run("late", [&] { has_run = true; });
  BOOST_REQUIRE(group.wait_until_idle(in_a_minute()));
  BOOST_TEST(!has_slept);
  BOOST_TEST(!has_run);
}

BOOST_AUTO_TEST_CASE(exception_is_logged_and_does_not_block_the_group) {
  const captured_log log;
  threads::task_group group("test", 1);
  bool has_run = false;
  group.run("thrower", [] { throw std::runtime_error("injected"); });
  group.run("next", [&] { has_run = true; });
  BOOST_REQUIRE(group.wait_until_idle(in_a_minute()));
  BOOST_TEST(has_run);
  BOOST_TEST(captured_log::contains("The task \"thrower\" has ended with an exception: injected"));
}

BOOST_AUTO_TEST_CASE(destroyed_task_is_cancelled_and_awaited) {
  bool has_ended = false;
  {
    const auto sleeper = threads::start_task("sleeper", [&](const std::stop_token& stop) { has_ended = !threads::pause(1h, "the morning", stop); });
  }
  BOOST_TEST(has_ended);
}

BOOST_AUTO_TEST_CASE(wait_wakes_on_a_change_and_its_timeout_names_what_was_awaited) {
  threads::change_signal signal;
  std::atomic<bool> is_ready = false;
  auto waiter = threads::start_task("waiter", [&] {
    return threads::wait_until(std::chrono::steady_clock::now() + 1h, "the pool", {1h, &signal}, [&] { return is_ready.load(); });
  });
  BOOST_TEST(becomes_listed("waiter", "the pool"));
  is_ready = true;
  signal.notify();
  BOOST_TEST(waiter.get().ok());
  const auto late = threads::wait_until(std::chrono::steady_clock::now() + 5ms, "the pool", threads::after_changes(signal), [] { return false; });
  BOOST_TEST(late.error().detail == "Timed out waiting for the pool");
}

BOOST_AUTO_TEST_CASE(wait_in_the_thread_of_a_mailbox_is_reported) {
  const captured_log log;
  threads::pause(1ms, "a test");
  BOOST_TEST(captured_log::text.empty());
  threads::start_task("actor", [] {
    threads::set_serves_mailbox(true);
    threads::pause(1ms, "a test");
  }).get();
  BOOST_TEST(captured_log::contains("Concurrency rule broken: the actor in thread \"actor\" waits for a test"));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(errors)

BOOST_AUTO_TEST_CASE(failure_is_passed_on_with_its_code_and_context) {
  int calls = 0;
  const auto step = [&](bool fails) -> muster::result<int> {
    ++calls;
    if (fails) return muster::fail(muster::errc::busy, "the disk is full");
    return 7;
  };
  const auto both = [&](bool fails) -> muster::status {
    MUSTER_TRY(step(fails).context("Failed to write \"a\""));
    MUSTER_TRY(step(false));
    return muster::ok();
  };
  BOOST_CHECK(both(true).error() == muster::fail(muster::errc::busy, "Failed to write \"a\": the disk is full"));
  BOOST_TEST(calls == 1);
  BOOST_TEST(both(false).ok());
  BOOST_TEST(calls == 3);
}

BOOST_AUTO_TEST_CASE(ignored_error_is_logged_with_the_reason) {
  const captured_log log;
  auto& level = muster::least_logged[static_cast<std::size_t>(muster::log_part::server)];
  const auto before = level.exchange(muster::log_level::debug);
  ignore_error(muster::ok(), "nothing has failed");
  ignore_error(muster::status(muster::fail(muster::errc::busy, "no quorum")), "the next pass tries again");
  level = before;
  BOOST_TEST(captured_log::text == "Ignoring an error, because the next pass tries again: no quorum\n");
}

BOOST_AUTO_TEST_SUITE_END()
