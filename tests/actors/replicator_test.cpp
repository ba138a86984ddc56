#include "actors/images/replicator.hpp"

#include "actors/state/spreads/warnings.hpp"
#include "tests/actors/stepped.hpp"
#include "schemas/problems/warning_types.hpp"

using namespace muster;
using namespace muster::images;
using namespace std::chrono_literals;

namespace {

const std::string print(64, 'a');

/// The image replicator on the leader of three members. The first member has an image that must be
/// copied to the other two.
struct replicated {
  stepped actors;
  world w = cluster_of({"n2", "n3"});
  std::set<member_id> online;
  bool leads = true;
  struct asked {
    copy what;
    std::function<void(status)> end;
  };
  std::vector<asked> copies;
  replicator_handle replicator;

  replicated() {
    for (const auto& m : w.state.all<member>()) online.insert(m.id());
    image i;
    i.head.project = a_profile(w, "x").head.project;
    i.fingerprint = print;
    i.locations = {{1}};
    BOOST_REQUIRE(w.apply(create_object{i}).done);
    replicator_settings with;
    with.leading = [this]() -> std::optional<acting_member> {
      if (!leads) return std::nullopt;
      return acting_member{{1}, "u", std::make_unique<storage::map_view>(w.state)};
    };
    with.online = [this] { return online; };
    with.write = [this](command_body body) {
      const auto done = w.apply(std::move(body)).done;
      BOOST_TEST(done);
    };
    with.ask = [this](const copy& what, bool, std::function<void(status)> then) {
      copies.push_back({what, std::move(then)});
      return std::shared_ptr<void>();
    };
    with.stop = [](const failure& why) { BOOST_FAIL(why.detail); };
    with.now = [this] { return actors.now(); };
    with.begin_work = [](const std::function<void()>& work) { work(); };
    replicator = actors.spawn(image_replicator, with);
    actors.tell(replicator, look_at_copies{});
  }
  ~replicated() { actors.end(replicator); }

  row_key image_key() const { return key_of(w.state.all<image>().front()); }
  void ends(const asked& one, status how) {
    if (how) BOOST_REQUIRE(w.apply(locate_image{image_key(), one.what.to, true}).done);
    one.end(std::move(how));
    actors.run();
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(replicator_actor)

BOOST_AUTO_TEST_CASE(each_member_without_the_image_is_asked_once_to_fetch_it) {
  replicated r;
  BOOST_REQUIRE(r.copies.size() == 2U);
  BOOST_CHECK(
      (std::set{r.copies[0].what.to, r.copies[1].what.to} == std::set<member_id>{{2}, {3}}));
  BOOST_CHECK(r.copies[0].what.sources.front() == member_id{1});
  r.actors.pass(5s);
  BOOST_TEST(r.copies.size() == 2U);
  r.ends(r.copies[0], ok());
  r.ends(r.copies[1], ok());
  r.actors.pass(5s);
  BOOST_TEST(r.copies.size() == 2U);
}

BOOST_AUTO_TEST_CASE(failed_image_copy_is_retried_and_reported) {
  replicated r;
  r.ends(r.copies[0], ok());
  for (int n = 0; n < 50; ++n) {
    if (r.copies.back().end)
      r.ends({r.copies.back().what, std::exchange(r.copies.back().end, {})},
             fail(errc::unavailable, "the disk is full"));
    r.actors.pass(1s);
  }
  BOOST_TEST(r.copies.size() > 3U);
  BOOST_TEST(r.copies.size() < 9U);  // retries back off
  BOOST_TEST(state::is_raised(r.w.state, warning_type::image_copies_missing, {}, r.image_key()));
  r.actors.pass(60s);
  BOOST_REQUIRE(r.copies.back().end);
  r.ends(r.copies.back(), ok());
  r.actors.pass(2s);
  BOOST_TEST(!state::is_raised(r.w.state, warning_type::image_copies_missing, {}, r.image_key()));
}

BOOST_AUTO_TEST_CASE(member_that_lost_leadership_requests_no_more_image_copies) {
  replicated r;
  r.ends(r.copies[0], fail(errc::unavailable, "gone"));
  r.leads = false;
  r.actors.pass(30s);
  BOOST_TEST(r.copies.size() == 2U);
}

BOOST_AUTO_TEST_SUITE_END()
