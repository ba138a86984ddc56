#include "http/message/envelope.hpp"
#include "http/routing/incoming_parcels.hpp"

#include <boost/test/unit_test.hpp>

#include <future>

using namespace muster;
using namespace muster::http;

namespace {

/// A connection that gives this, and ends or breaks off.
body_reader connection(std::string gives, bool breaks) {
  return [=](const part_taker& take) -> status {
    if (auto taken = take(gives); !taken) return taken;
    return breaks ? fail(errc::bad_request, "the upload ended early") : ok();
  };
}

request bringing(const std::string& parcel, const std::string& from, body_reader body) {
  request r;
  r.target = "/files/c1?x=y&parcel=" + parcel;
  r.query = {{"parcel", parcel}, {"from", from}};
  r.found = {{"id", parcel}};
  r.read_body = std::move(body);
  return r;
}

struct receiver {
  incoming_parcels all;
  std::string got;
  std::atomic<bool> is_obsolete{false};

  response take(const std::string& parcel, const std::string& from, body_reader body) {
    const auto unpack = [&](const body_reader& read) {
      std::string whole;
      const auto done = read([&](std::string_view part) {
        whole += part;
        return part == "bad" ? fail(errc::refused, "no room") : ok();
      });
      if (done) got = whole;
      return done ? empty_sync() : error(500, "no room");
    };
    return all.take(bringing(parcel, from, std::move(body)), unpack,
                    [this] { return is_obsolete.load(); });
  }
  result<std::uint64_t> progress(const std::string& parcel) {
    return all.progress(parcel);
  }
  std::future<int> begin(const std::string& parcel, const std::string& gives) {
    auto coming = std::async(
        std::launch::async, [=, this] { return take(parcel, {}, connection(gives, true)).status; });
    for (auto bytes = progress(parcel); !bytes || *bytes != gives.size(); bytes = progress(parcel))
      std::this_thread::yield();
    return coming;
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(parcels)

BOOST_AUTO_TEST_CASE(the_next_connection_goes_on) {
  receiver r;
  auto first = r.begin("p", "one ");
  BOOST_TEST(r.take("p", "3", connection("?", false)).status == too_early);
  BOOST_TEST(r.take("p", "4", connection("two ", true)).status == 503);
  BOOST_TEST(r.take("p", "8", connection("three", false)).status == 200);
  BOOST_TEST(first.get() == 200);
  BOOST_TEST(r.got == "one two three");
  BOOST_TEST(r.take("p", "13", connection("", false)).status ==
             200);  // it has not heard the answer
  BOOST_TEST(r.take("q", "4", connection("", false)).status == 404);
}

BOOST_AUTO_TEST_CASE(what_does_not_fit_is_not_waited_for) {
  receiver r;
  BOOST_TEST(r.take("p", "", connection("bad", true)).status == 500);
  BOOST_TEST(r.take("p", "3", connection("", false)).status == 500);
}

BOOST_AUTO_TEST_CASE(who_sends_anew_has_given_up_what_was_sent_before) {
  receiver r;
  auto first = r.begin("p", "one");
  BOOST_TEST(r.take("q", "", connection("two", false)).status == 200);
  BOOST_TEST(first.get() == 500);
  BOOST_TEST(r.got == "two");
}

BOOST_AUTO_TEST_CASE(a_broken_transfer_ends_when_it_becomes_obsolete) {
  receiver r;
  auto first = r.begin("p", "one");
  r.is_obsolete = true;
  BOOST_REQUIRE(first.wait_for(std::chrono::minutes(1)) == std::future_status::ready);
  BOOST_TEST(first.get() == 500);
}

BOOST_AUTO_TEST_SUITE_END()
