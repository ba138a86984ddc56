#include "actors/images/calls.hpp"
#include "actors/vaults/calls.hpp"
#include "http/legacy/legacy_routes.hpp"
#include "http/reports/calls.hpp"

#include <boost/test/unit_test.hpp>
#include "actors/membership/calls.hpp"

using namespace muster;
namespace calls = workflows::calls;

namespace {

const rpc::object_ref web{{2}, {7}};

template <class Request>
std::string line_of(const Request& request) {
  const auto call = http::legacy_call(rpc::encode_call(request));
  return call ? call->request.method + " " + call->request.target + call->attempt_query : "none";
}

template <class Request>
rpc::reply_of<Request> reply_in(const Request& request, const std::string& body) {
  return rpc::decode_reply<rpc::reply_of<Request>>(http::legacy_call(rpc::encode_call(request))->encode_reply(body)).value();
}

}  // namespace

BOOST_AUTO_TEST_SUITE(legacy_calls)

BOOST_AUTO_TEST_CASE(calls_become_the_requests_that_earlier_releases_serve) {
  BOOST_TEST(line_of(calls::catch_up{}) == "GET /internal/current");
  BOOST_TEST(line_of(calls::await_applied{{0}}) == "GET /internal/current?everywhere=0");
  BOOST_TEST(line_of(calls::relocate{web, "n 2", true}) == "POST /internal/departures/7?home=2&to=n%202&hold=1");
  BOOST_TEST(line_of(calls::receive_instance{web, "ab", instances::layout::copy}) == "PUT /internal/arrivals/7?home=2&image_is=ab&layout=copy");
  BOOST_TEST(line_of(calls::check_arrival{web}) == "GET /internal/arrivals/7?home=2&came=1");
  BOOST_TEST(line_of(calls::complete_arrival{web, true, false}) == "POST /internal/arrivals/7?home=2&start=1");
  BOOST_TEST(line_of(calls::advance_live_move{web, calls::live_move_step::resume, {9}}) == "POST /internal/machines/7?home=2&step=wake&expected=9");
  BOOST_TEST(line_of(calls::connect_to_vm{web, true}) == "GET /internal/machines/7?home=2&line=memory");
  BOOST_TEST(line_of(calls::drop_volumes{{"fast", {"a", "b"}}, true}) == "DELETE /internal/arrivals/volumes/fast?uuids=a%2Cb&unrecorded=1");
  BOOST_TEST(line_of(replicas::calls::receive_sync{web, "fast", 5, {6, 8}}) == "PUT /internal/replicas/7?home=2&pool=fast&needs=5&ago=6&captured=8");
  BOOST_TEST(line_of(replicas::calls::open_replica{web, 3}) == "POST /internal/replicas/7?home=2&round=3");
  BOOST_TEST(line_of(images::fetch_image{"ab", {{3}, {1}}}) == "POST /internal/images/ab/fetch?from=3%2C1");
  BOOST_TEST(line_of(calls::check_backup{{{4}, "j"}, "x"}) == "POST /internal/vaults/4?work=%7B%22check%22%3A%22x%22%2C%22job%22%3A%22j%22%7D");
  BOOST_TEST(line_of(http::reports::report_host_state{"n 2"}) == "GET /1.0/cluster/members/n%202/state");
  BOOST_TEST(line_of(http::reports::report_host_resources{}) == "GET /1.0/resources");
  BOOST_TEST(line_of(calls::report_facts{}) == "none");
  BOOST_TEST(http::legacy_call(rpc::encode_call(membership::calls::stage_certificate{{"c", "k"}}))->request.body == std::string("k\0c", 3));
  BOOST_TEST(http::legacy_call(rpc::encode_call(membership::calls::notify_removal{"text", false}))->request.headers.at("x-muster-removed") == "empty");
}

BOOST_AUTO_TEST_CASE(replies_of_earlier_releases_are_read) {
  const auto replica = reply_in(replicas::calls::describe_replica{web}, R"({"generation":2,"tree":"t","number":5,"age_ms":40,"parts":{"p":"u"}})");
  BOOST_TEST(replica.is_complete);
  BOOST_TEST(replica.number == 5U);
  BOOST_TEST(replica.parts.at("p") == "u");
  BOOST_TEST(!replica.supports_mirrors);
  BOOST_TEST(!reply_in(replicas::calls::describe_replica{web}, R"({"parts":{},"mark":""})").is_complete);
  BOOST_TEST(reply_in(images::check_image{"ab"}, "good").value);
  BOOST_TEST(!reply_in(images::check_image{"ab"}, "damaged").value);
  BOOST_TEST(reply_in(calls::reconcile_networks{}, R"({"type":"sync","metadata":true})").value);
  BOOST_TEST(!reply_in(calls::reconcile_networks{}, R"({"type":"sync","metadata":false})").value);
  BOOST_TEST(reply_in(rpc::query_upload{"id"}, R"({"type":"sync","metadata":4096})").bytes == 4096U);
  BOOST_TEST(reply_in(http::reports::list_leases{"", "br0"}, R"({"address":"10.0.0.2"},{"address":"10.0.0.3"})").all.at(1).address == "10.0.0.3");
  BOOST_TEST(reply_in(http::reports::list_operations{}, R"({"a":"{}"})").all.at(0).json == "{}");
}

BOOST_AUTO_TEST_SUITE_END()
