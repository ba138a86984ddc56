#include "actors/images/image_refresher.hpp"

#include "tests/actors/stepped.hpp"

#include <caf/function_view.hpp>

using namespace muster;
using namespace muster::workflows;
using namespace std::chrono_literals;

namespace {

struct refreshed {
  stepped actors;
  bool leads = true;
  std::vector<image> images;
  std::vector<std::string> removed;
  std::vector<std::vector<image>> begun;
  std::function<void()> end;
  refresher_handle refresher;

  refreshed() {
    refresher_settings with;
    with.leads = [this] { return leads; };
    with.all = [this] { return images; };
    with.is_unused = [](const image& i) { return i.cached; };
    with.period = [](const image& i) { return std::chrono::hours(i.auto_update ? 6 : 0); };
    with.remove = [this](const std::vector<image>& all) {
      for (const auto& i : all) removed.push_back(i.fingerprint);
    };
    with.update = [this](std::vector<image> all, std::function<void()> then) {
      begun.push_back(std::move(all));
      end = std::move(then);
      return true;
    };
    with.stop = [](const failure& why) { BOOST_FAIL(why.detail); };
    with.now = [this] { return actors.now(); };
    refresher = actors.spawn(image_refresher, with);
  }
  ~refreshed() { actors.end(refresher); }

  void add(const std::string& name, bool is_cached, bool is_updated) {
    image i;
    i.head.id = {images.size() + 1};
    i.fingerprint = name;
    i.cached = is_cached;
    i.auto_update = is_updated;
    if (is_updated) i.origin.server = "https://images.example";
    images.push_back(i);
  }
  void ends() {
    std::exchange(end, {})();
    actors.run();
  }
};

/// An actor that requests an update of all images and counts the answers.
caf::behavior asking(caf::event_based_actor* self, const refresher_handle& of, int* answers) {
  self->request(of, caf::infinite, update_images{}).then([=](bool) { ++*answers; });
  return {[](int) {}};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(image_refresher_actor)

BOOST_AUTO_TEST_CASE(periodic_image_update_starts_once_per_interval_and_does_not_delay_the_deletion_of_unused_images) {
  refreshed r;
  r.add("unused", true, false);
  r.add("newer", false, true);
  r.add("kept", false, false);
  r.actors.tell(r.refresher, check_images{});
  BOOST_REQUIRE(r.begun.size() == 1U);
  BOOST_REQUIRE(r.begun[0].size() == 1U);
  BOOST_TEST(r.begun[0][0].fingerprint == "newer");
  BOOST_CHECK(r.removed == std::vector<std::string>{"unused"});
  r.images[0].fingerprint = "unused, too";
  r.actors.tell(r.refresher, check_images{});
  BOOST_TEST(r.begun.size() == 1U);    // the first update is still running
  BOOST_TEST(r.removed.size() == 2U);  // the running update does not block removals
  r.ends();
  r.actors.tell(r.refresher, check_images{});
  BOOST_TEST(r.begun.size() == 1U);  // the next update is not due yet
}

BOOST_AUTO_TEST_CASE(request_to_refresh_all_images_is_answered_after_all_were_checked) {
  refreshed r;
  r.add("newer", false, true);
  int answers = 0;
  const auto first = r.actors.spawn(asking, r.refresher, &answers);
  r.actors.run();
  BOOST_REQUIRE(r.begun.size() == 1U);
  BOOST_TEST(answers == 0);
  const auto second = r.actors.spawn(asking, r.refresher, &answers);
  r.actors.run();
  r.ends();
  BOOST_TEST(answers == 1);
  BOOST_REQUIRE(r.begun.size() == 2U);  // the second request came after the first run began
  r.ends();
  BOOST_TEST(answers == 2);
  r.actors.end(first);
  r.actors.end(second);
}

BOOST_AUTO_TEST_CASE(only_the_leader_refreshes_images) {
  refreshed r;
  r.leads = false;
  r.add("newer", false, true);
  int answers = 0;
  const auto one = r.actors.spawn(asking, r.refresher, &answers);
  r.actors.tell(r.refresher, check_images{});
  BOOST_TEST(r.begun.empty());
  BOOST_TEST(answers == 1);
  r.actors.end(one);
}

BOOST_AUTO_TEST_SUITE_END()
