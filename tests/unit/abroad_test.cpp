#include "actors/workflows/migration/protocol.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
namespace wire = workflows::wire;

BOOST_AUTO_TEST_SUITE(abroad)

BOOST_AUTO_TEST_CASE(an_offer_arrives_as_it_was_sent) {
  instance_snapshot s;
  s.name = "s1";
  s.head.created_ms = 1'700'000'000'000;
  s.was.config = {{"user.a", std::string(300, 'x')}, {"volatile.uuid", "no"}};
  s.was.devices = {{"eth0", {{"type", "nic"}}}};
  s.was.profiles = {"default", "web"};
  wire::offer o;
  o.runs = true;
  o.snapshots = {s, s};
  const auto got = wire::decode_offer(wire::encode(o));
  BOOST_REQUIRE(got.ok());
  BOOST_TEST((got->runs && got->with_attributes && got->with_deletions));
  BOOST_REQUIRE(got->snapshots.size() == 2U);
  s.was.config.erase("volatile.uuid");
  BOOST_TEST((got->snapshots[1] == s));
}

/// Owners on the disk of the source are shifted by 100000.
BOOST_AUTO_TEST_CASE(the_offer_of_an_incus_is_read) {
  const std::string ids("\x1a\x0e\x08\x01\x10\x01\x18\xa0\x8d\x06\x20\x00\x28\x80\x80\x04", 16);
  const std::string features("\x42\x08\x08\x01\x10\x01\x18\x01\x20\x01", 10);
  const auto got = wire::decode_offer("\x08\x01" + ids + features + "\x68\x01");
  BOOST_REQUIRE(got.ok());
  BOOST_TEST(got->first_id == 100'000U);
  BOOST_TEST((!got->runs && got->with_attributes && got->with_deletions));
}

BOOST_AUTO_TEST_CASE(offer_whose_uids_and_gids_are_shifted_differently_is_refused) {
  const std::string uids("\x1a\x0e\x08\x01\x10\x00\x18\xa0\x8d\x06\x20\x00\x28\x80\x80\x04", 16);
  std::string gids("\x1a\x0e\x08\x00\x10\x01\x18\xa0\x8d\x06\x20\x00\x28\x80\x80\x04", 16);
  const std::string features("\x42\x02\x08\x01");
  BOOST_TEST(wire::decode_offer(uids + gids + features).ok());
  gids[7] = '\xa1';
  const auto refused = wire::decode_offer(uids + gids + features);
  BOOST_REQUIRE(!refused);
  BOOST_TEST(refused.error().detail.find("groups by 100001") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(what_went_wrong_there_is_told) {
  const status bad = fail(errc::refused, "no room");
  BOOST_TEST(wire::decode_result(wire::encode(ok())).ok());
  BOOST_TEST(wire::decode_result(wire::encode(bad)).error().detail == "the other server: no room");
  BOOST_TEST(wire::decode_offer(wire::encode(bad)).error().detail == "the other server: no room");
}

BOOST_AUTO_TEST_CASE(no_message_of_a_stranger_breaks_anything) {
  instance_snapshot s;
  s.name = "s1";
  s.was.devices = {{"eth0", {{"type", "nic"}}}};
  wire::offer o;
  o.snapshots = {s};
  const auto whole = wire::encode(o);
  for (std::size_t at = 0; at < whole.size(); ++at) {
    (void)wire::decode_offer(whole.substr(0, at)).ok();
    for (const char c : {'\x00', '\x7f', '\xff'}) {
      auto other = whole;
      other[at] = c;
      (void)wire::decode_offer(other).ok();
    }
  }
  BOOST_TEST(!wire::decode_offer(std::string(20, '\xff')).ok());
  BOOST_TEST(!wire::decode_offer("").ok());
}

BOOST_AUTO_TEST_SUITE_END()
