#include "actors/events/exchange/exchange_core.hpp"
#include "schemas/codec/levels.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <numeric>
#include <random>

using namespace muster;
using namespace std::chrono_literals;

namespace {

/// Members whose sessions deliver messages in order, and lose those in transit when they end.
class exchanging_members {
public:
  using pair = std::pair<std::uint64_t, std::uint64_t>;

  exchanging_members(std::uint64_t count, const std::set<std::uint64_t>& hubs) {
    facts.level = levels::seventh;
    for (std::uint64_t id = 1; id <= count; ++id) {
      member_facts one;
      one.id = {id};
      one.role = id <= 3 ? "voter" : "spare";
      one.is_event_hub = hubs.contains(id);
      facts.members.push_back(one);
      cores_.try_emplace(id, member_id{id}, 1000 + id);
    }
    for (std::uint64_t a = 1; a <= count; ++a)
      for (std::uint64_t b = a + 1; b <= count; ++b)
        if (!facts.is_large() || a <= 3 || hubs.contains(a) || hubs.contains(b)) connect(a, b);
    settle();
  }

  void connect(std::uint64_t a, std::uint64_t b) {
    for (const auto& ends : {pair{a, b}, pair{b, a}}) in_transit_[ends].clear();
    for (const auto& ends : {pair{a, b}, pair{b, a}}) notice(ends);
  }
  void disconnect(std::uint64_t a, std::uint64_t b) {
    for (const auto& ends : {pair{a, b}, pair{b, a}}) in_transit_.erase(ends);
    for (const auto& ends : {pair{a, b}, pair{b, a}}) notice(ends);
  }
  void lose(std::uint64_t id) {
    for (const auto& [other, core] : cores_)
      if (other != id) disconnect(id, other);
  }
  void listen(std::uint64_t id) {
    cores_.at(id).listen(now);
    flush(id);
  }
  /// The event begins with its origin and its number, which the test counts itself.
  void publish(std::uint64_t id, std::size_t bytes = 16) {
    auto text = std::to_string(id) + " " + std::to_string(++published[id]) + " ";
    text.resize(std::max(bytes, text.size()), ' ');
    cores_.at(id).publish(blob::copy_of(text), now);
    flush(id);
  }
  bool deliver_one(std::uint64_t choice) {
    std::vector<pair> busy;
    for (const auto& [ends, queue] : in_transit_)
      if (!queue.empty()) busy.push_back(ends);
    if (busy.empty()) return false;
    const auto ends = busy[choice % busy.size()];
    auto& queue = in_transit_[ends];
    const auto message = codec::decode_link_message(queue.front());
    queue.pop_front();
    BOOST_REQUIRE(message.ok());
    cores_.at(ends.second).receive({ends.first}, message->body, now);
    flush(ends.second);
    return true;
  }
  void settle() {
    for (int left = 1'000'000; deliver_one(0); --left)
      if (left == 0) BOOST_FAIL("the members never stop sending messages");
  }
  [[nodiscard]] std::size_t bytes_in_transit(pair ends) const {
    std::size_t bytes = 0;
    for (const auto& message : in_transit_.at(ends)) bytes += message.size_bytes();
    return bytes;
  }
  [[nodiscard]] bool has_each_once(std::uint64_t receiver, std::uint64_t origin) {
    std::vector<std::uint64_t> expected(published[origin]);
    std::iota(expected.begin(), expected.end(), 1);
    return received[{origin, receiver}] == expected;
  }

  cluster_facts facts;
  events::time_point now{1h};
  std::map<std::uint64_t, std::uint64_t> published;
  std::map<pair, std::vector<std::uint64_t>> received;  ///< by origin and receiver
  std::map<pair, std::size_t> events_sent;              ///< by sender and receiver
  std::uint64_t reported_lost = 0;

private:
  void notice(pair ends) {
    std::set<member_id> sessions;
    for (const auto& [other, queue] : in_transit_)
      if (other.first == ends.first) sessions.insert({other.second});
    auto& core = cores_.at(ends.first);
    core.reset_session({ends.second});
    core.set_routes(events::routes_for({ends.first}, facts, {1}, sessions), now);
    flush(ends.first);
  }
  void flush(std::uint64_t id) {
    auto output = cores_.at(id).take_output(now);
    for (auto& [to, body] : output.messages) {
      if (const auto* batch = std::get_if<codec::event_batch>(&body))
        for (const auto& one : batch->events)
          events_sent[{id, to.value}] += one.event.size_bytes() == 0 ? 0 : 1;
      in_transit_.at({id, to.value}).push_back(codec::encode({.body = std::move(body)}));
    }
    for (const auto& event : output.events) {
      std::istringstream words{std::string(event.bytes().substr(0, 16))};
      std::uint64_t origin = 0;
      std::uint64_t number = 0;
      words >> origin >> number;
      received[{origin, id}].push_back(number);
    }
    for (const auto& loss : output.losses) reported_lost += loss.events;
  }

  std::map<std::uint64_t, events::exchange_core> cores_;
  std::map<pair, std::deque<blob>> in_transit_;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(event_exchange)

BOOST_AUTO_TEST_CASE(only_two_hubs_at_level_12_stop_the_direct_exchange) {
  const auto sends_directly = [](const std::set<std::uint64_t>& hubs, std::uint32_t level) {
    exchanging_members cluster(6, hubs);
    cluster.facts.level = level;
    for (std::uint64_t id = 1; id <= 5; ++id) cluster.connect(id, 6);
    cluster.settle();
    cluster.publish(1);
    cluster.settle();
    for (std::uint64_t id = 2; id <= 6; ++id) BOOST_TEST(cluster.has_each_once(id, 1));
    return cluster.events_sent[{1, 2}] != 0;
  };
  BOOST_TEST(sends_directly({}, levels::seventh));
  BOOST_TEST(sends_directly({5}, levels::seventh));
  BOOST_TEST(sends_directly({5, 6}, levels::sixth));
  BOOST_TEST(!sends_directly({5, 6}, levels::seventh));
}

BOOST_AUTO_TEST_CASE(each_event_arrives_once_and_in_order_whichever_sessions_of_hubs_end) {
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    std::mt19937_64 draw(seed);
    exchanging_members cluster(6, {5, 6});
    for (int step = 0; step < 400; ++step) {
      cluster.now += 10ms;
      const auto member = 1 + draw() % 4;
      const auto hub = 5 + draw() % 2;
      const auto action = draw() % 100;
      if (action < 15) cluster.publish(member);
      if (action == 15) cluster.lose(hub);
      if (action >= 16 && action < 19) cluster.disconnect(member, hub);
      if (action >= 19 && action < 25) cluster.connect(member, hub);
      if (action >= 25) cluster.deliver_one(draw());
    }
    cluster.settle();
    for (std::uint64_t origin = 1; origin <= 4; ++origin)
      for (std::uint64_t receiver = 1; receiver <= 4; ++receiver)
        BOOST_TEST((origin == receiver || cluster.has_each_once(receiver, origin)),
                   "seed " << seed << ", from " << origin << " to " << receiver);
    BOOST_TEST(cluster.reported_lost == 0U);
  }
}

BOOST_AUTO_TEST_CASE(a_large_cluster_sends_events_only_to_listeners_and_none_from_before) {
  exchanging_members cluster(10, {});
  cluster.publish(9);
  cluster.settle();
  for (const auto& [ends, count] : cluster.events_sent) BOOST_TEST(count == 0U);
  cluster.now += 1s;
  cluster.listen(10);
  cluster.publish(9);  // before the subscription has reached the leader
  cluster.settle();
  cluster.publish(9);
  cluster.lose(1);  // the leader, with that event in transit
  cluster.settle();
  BOOST_CHECK((cluster.received[{9, 10}] == std::vector<std::uint64_t>{2, 3}));
  BOOST_TEST((cluster.events_sent[{1, 8}] + cluster.events_sent[{2, 8}]) == 0U);
}

BOOST_AUTO_TEST_CASE(large_events_fill_neither_the_session_nor_the_place_of_small_events) {
  exchanging_members cluster(2, {});
  for (int i = 0; i < 30; ++i) {
    cluster.publish(1, 1u << 20);
    cluster.publish(1);
  }
  BOOST_TEST(cluster.bytes_in_transit({1, 2}) < (2u << 20));
  cluster.settle();
  const auto& numbers = cluster.received[{1, 2}];
  BOOST_TEST(std::ranges::count_if(numbers, [](std::uint64_t n) { return n % 2 == 0; }) == 30);
  BOOST_TEST(cluster.reported_lost > 0U);
  BOOST_TEST(cluster.reported_lost + numbers.size() == 60U);
}

BOOST_AUTO_TEST_CASE(a_flood_of_one_member_displaces_no_event_of_another_size) {
  exchanging_members cluster(4, {3, 4});
  cluster.disconnect(1, 2);
  const auto flood = [&] {
    for (int i = 0; i < 700; ++i) {
      cluster.publish(3, 14'000);
      cluster.settle();
    }
  };
  flood();
  for (const std::size_t bytes : {20'000, 1 << 20, 5 << 20}) {
    cluster.publish(1, bytes);
    cluster.settle();
  }
  cluster.lose(2);
  cluster.publish(1);
  flood();
  cluster.connect(2, 4);
  cluster.settle();
  BOOST_TEST(cluster.has_each_once(2, 1));
}

BOOST_AUTO_TEST_CASE(the_loss_of_the_only_events_of_a_member_is_reported) {
  for (const auto& hubs : {std::set<std::uint64_t>{}, {3, 4}}) {
    exchanging_members cluster(4, hubs);
    cluster.lose(2);
    cluster.publish(1);
    cluster.publish(1);
    cluster.settle();
    cluster.now += 61s;
    cluster.connect(2, hubs.empty() ? 1 : 3);
    cluster.settle();
    BOOST_TEST(cluster.reported_lost == 2U);
  }
}

BOOST_AUTO_TEST_CASE(events_that_expired_during_a_partition_are_reported_as_lost) {
  exchanging_members cluster(2, {});
  cluster.publish(1);
  cluster.settle();
  cluster.disconnect(1, 2);
  cluster.publish(1);
  cluster.now += 61s;
  cluster.publish(1);
  cluster.connect(1, 2);
  cluster.settle();
  BOOST_CHECK((cluster.received[{1, 2}] == std::vector<std::uint64_t>{1, 3}));
  BOOST_TEST(cluster.reported_lost == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
