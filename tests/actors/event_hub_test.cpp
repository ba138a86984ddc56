#include "actors/events/event_hub.hpp"

#include "tests/actors/stepped.hpp"

using namespace muster;
using namespace muster::events;

namespace {

/// An event sink that stores the events it receives, and asks for more while `takes` is true.
struct recording_sink : sink {
  std::string all;
  std::string last_word;
  bool takes = true;
  bool send(std::string_view frames) override {
    all += frames;
    return takes;
  }
  std::size_t backlog_bytes() const override { return 0; }
  void end(std::string_view why) override { last_word = why; }
};

listener_wish subscription_for(kind what, bool resumes = false) {
  listener_wish w;
  w.kinds = {what};
  w.all_projects = true;
  w.resumes = resumes;
  return w;
}

struct hub_fixture {
  stepped actors;
  world w = cluster_of_one(levels::of_this_build);
  std::shared_ptr<audience> who = std::make_shared<audience>();
  hub_access hubs;

  hub_fixture() {
    hub_settings with;
    with.view = [this] { return std::make_shared<const storage::map_view>(w.state); };
    with.render = [](const event& e, const state_view&) { return "{\"" + e.action + "\":1}"; };
    with.frame = [](std::string_view json) { return std::string(json) + "\n"; };
    with.stop = [](const failure& why) { BOOST_FAIL(why.detail); };
    hubs = {{actors.spawn(event_hub, with, who)}, who};
  }
  ~hub_fixture() { actors.end(hubs.hubs[0]); }

  std::shared_ptr<recording_sink> come(std::uint64_t id, listener_wish request,
                                       std::uint64_t after) {
    auto to = std::make_shared<recording_sink>();
    hubs.come({id, to, std::move(request), after});
    actors.run();
    return to;
  }
  /// Creates a profile with this name and publishes the events.
  void make(const std::string& name) {
    BOOST_REQUIRE(w.apply(create_object{a_profile(w, name)}).done);
    hubs.tell_all(happened{w.events});
    actors.run();
  }
  std::uint64_t last() const { return w.events.empty() ? 0 : w.events.back().number; }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(event_hub_actor)

BOOST_AUTO_TEST_CASE(listener_gets_only_its_event_types_until_it_unsubscribes) {
  hub_fixture h;
  h.make("p0");
  const auto all = h.come(1, subscription_for(kind::lifecycle), h.last());
  const auto log = h.come(2, subscription_for(kind::logging), h.last());
  h.make("p1");
  h.hubs.tell_all(said{{kind::logging, "", 0}, "{\"line\":1}"});
  h.actors.run();
  BOOST_TEST(all->all == "{\"profile-created\":1}\n");
  BOOST_TEST(log->all == "{\"line\":1}\n");
  h.hubs.tell_all(leave{1});
  h.actors.run();
  h.make("p2");
  BOOST_TEST(all->all == "{\"profile-created\":1}\n");
  BOOST_TEST(h.who->all() == 1U);
}

BOOST_AUTO_TEST_CASE(reconnecting_listener_misses_no_event) {
  hub_fixture h;
  h.make("p0");
  const auto seen = h.last();
  h.make("p1");
  h.make("p2");
  const auto back = h.come(1, subscription_for(kind::lifecycle, true), seen);
  BOOST_TEST(back->all.find("\"number\":" + std::to_string(seen + 1)) != std::string::npos);
  BOOST_TEST(back->all.find("\"number\":" + std::to_string(seen + 2)) != std::string::npos);
  BOOST_TEST(back->all.find("\"number\":" + std::to_string(seen) + "}") == std::string::npos);
}

BOOST_AUTO_TEST_CASE(listener_that_accepts_no_more_events_is_removed) {
  hub_fixture h;
  const auto one = h.come(1, subscription_for(kind::lifecycle), h.last());
  one->takes = false;
  h.make("p1");
  BOOST_TEST(h.who->all() == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
