#include "http/config/server_keys.hpp"

#include "actors/workflows/images/remote/web_proxy.hpp"
#include "http/config/service_keys.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "tests/unit/state_world.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;

namespace {

std::string refused(const string_map& sent) {
  const auto checked = http::checked_config(sent);
  return checked ? "" : checked.error().detail;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(server_keys)

BOOST_AUTO_TEST_CASE(some_servers_are_asked_through_a_proxy) {
  const workflows::web_proxy by{"http://me:a%40b@proxy.example", "example.org, .example.net,10.0.0.0/8"};
  const auto there = workflows::proxy_for(by, "images.example:443");
  BOOST_REQUIRE(there.has_value());
  BOOST_TEST(there->host_port == "proxy.example:80");
  BOOST_TEST(there->credentials == "bWU6YUBi");
  BOOST_TEST(workflows::read_proxy("[::1]:3128")->host_port == "[::1]:3128");
  for (const char* direct : {"localhost:443", "127.0.0.1:443", "[::1]:443", "example.org:443",
                             "a.example.org:443", "a.example.net:443", "10.1.2.3:443"})
    BOOST_TEST(!workflows::proxy_for(by, direct), direct);
  for (const char* far : {"example.net:443", "anexample.org:443", "11.1.2.3:443"})
    BOOST_TEST(workflows::proxy_for(by, far).has_value(), far);
  BOOST_TEST(!workflows::proxy_for({by.url, "*"}, "images.example:443"));
  BOOST_TEST(!workflows::proxy_for({}, "images.example:443"));
}

BOOST_AUTO_TEST_CASE(keys_are_sorted_by_whose_they_are_and_defaults_are_unset) {
  const auto c = http::checked_config({{"user.a", "b"},
                                       {"cluster.max_voters", "5"},
                                       {"cluster.max_standby", "2"},
                                       {"core.metrics_address", ":8444"},
                                       {"core.syslog_socket", "no"},
                                       {"images.auto_update_cached", "off"},
                                       {"core.https_address", "10.0.0.1"}});
  BOOST_REQUIRE(c.ok());
  BOOST_CHECK(c->global == (string_map{{"user.a", "b"},
                                       {"cluster.max_voters", "5"},
                                       {"cluster.max_standby", ""},
                                       {"images.auto_update_cached", "false"}}));
  BOOST_CHECK(c->own ==
              (string_map{{"core.metrics_address", ":8444"}, {"core.syslog_socket", ""}}));
}

BOOST_AUTO_TEST_CASE(what_is_wrong_is_said_as_incus_says_it) {
  const std::pair<string_map, std::string> cases[] = {
      {{{"bogus.key", "a"}}, "cannot set 'bogus.key' to 'a': unknown key"},
      {{{"a", "b"}, {"c", "d"}, {"e", "f"}}, "unknown key (and 2 more errors)"},
      {{{"user.\u237e", "a"}}, "key names may contain"},
      {{{"cluster.max_voters", "4"}}, "Value must be an odd number equal to or higher than 3"},
      {{{"cluster.max_voters", "x"}}, "Value is not a number"},
      {{{"cluster.max_standby", "6"}}, "Value must be between 0 and 5"},
      {{{"cluster.offline_threshold", "9"}}, "Value must be between 10"},
      {{{"cluster.offline_threshold", ""}, {"x", "y"}}, "unknown key"},
      {{{"cluster.healing_threshold", "2"}}, "Value must be 0 (never) or at least 3 seconds"},
      {{{"cluster.images_minimal_replica", "0"}}, "Invalid value for image replica count"},
      {{{"cluster.join_token_expiry", "3x"}}, "Invalid expiry expression"},
      {{{"cluster.rebalance.threshold", "9"}}, "Value must be between 10 and 100"},
      {{{"core.shutdown_action", "no"}}, "not one of [shutdown evacuate]"},
      {{{"core.bgp_routerid", "1.2.3"}}, "Not an IPv4 address"},
      {{{"core.proxy_https", "https://proxy:3128"}}, "Not a proxy"},
      {{{"core.metrics_address", "a:70000"}}, "Not a port"},
      {{{"storage.images_volume", "pool"}}, "must be <pool>/<volume>"},
      {{{"core.trust_ca_certificates", "maybe"}}, "Invalid value for a boolean"},
  };
  for (const auto& [sent, text] : cases)
    BOOST_CHECK_MESSAGE(refused(sent).find(text) != std::string::npos, refused(sent));
  BOOST_TEST(refused({{"cluster.offline_threshold", "10"}, {"core.metrics_address", "[::]:8444"}})
                 .empty());
}

BOOST_AUTO_TEST_CASE(what_an_older_version_took_blocks_nothing) {
  const string_map kept{{"cluster.healing_threshold", "1"}};
  BOOST_TEST(
      http::checked_config({{"cluster.healing_threshold", "1"}, {"user.a", "b"}}, kept).ok());
  BOOST_TEST(!http::checked_config({{"cluster.healing_threshold", "2"}}, kept).ok());
}

BOOST_AUTO_TEST_CASE(expiries) {
  BOOST_TEST(*units::span_ms("3H") == 3U * 3600 * 1000);
  BOOST_TEST(*units::span_ms("1d 30M") == (86'400U + 1800) * 1000);
  for (const char* bad : {"", "H", "3", "3H 2H", "-1H", "3 H", "99999999999999999999S"})
    BOOST_TEST(!units::span_ms(bad).has_value());
  constexpr std::uint64_t day = 86'400'000;
  constexpr std::uint64_t noon_of_31_october_2026 = 20'757 * day + day / 2;
  constexpr std::uint64_t noon_of_29_february_2028 = 21'243 * day + day / 2;
  BOOST_TEST(*units::span_end_ms("1m", noon_of_31_october_2026) ==
             noon_of_31_october_2026 + 31 * day);  // 30 November has no 31st: 1 December
  BOOST_TEST(*units::span_end_ms("6m 1d", noon_of_31_october_2026) ==
             noon_of_31_october_2026 + 183 * day);  // 1 May and a day
  BOOST_TEST(*units::span_end_ms("1y 1H", noon_of_29_february_2028) ==
             noon_of_29_february_2028 + 366 * day + 3'600'000);
  BOOST_TEST(*units::span_end_ms("0d", 5) == 5U);
}

BOOST_AUTO_TEST_CASE(compression_algorithm_is_a_known_name_without_arguments) {
  const std::string invalid[] = {"gzip -S /x", "gzip -9 --suffix=/x", "gzip; id", "$(id)", "`id`", "gzip\n", {"gzip\0", 5},
                                 " gzip", "gzip ", "/bin/gzip", "sh -c id", "-9", "zstd -o /x", "tar2sqfs", "squashfs -f", "pigz",
                                 "xz -T0 /etc/passwd", "GZIP", "none -1", "../gzip", "*"};
  for (const char* key : {"images.compression_algorithm", "backups.compression_algorithm"}) {
    for (const auto& value : invalid) BOOST_TEST(refused({{key, value}}) != "", key << "=" << value);
    for (const char* value : {"none", "gzip", "zstd", "xz", "bzip2", "lz4", ""}) BOOST_TEST(refused({{key, value}}) == "");
  }
}

BOOST_AUTO_TEST_CASE(invalid_logging_targets_are_refused_without_repeating_secrets) {
  const auto cluster = cluster_of_one(levels::of_this_build);
  const auto check = [&](string_map keys, const string_map& others) -> status {
    keys.insert(others.begin(), others.end());
    string_map config;
    for (const auto& [key, value] : keys) config["logging.x." + key] = value;
    const auto checked = http::checked_config(config);
    return checked ? http::check_service_keys(cluster.state, checked->global, false) : checked.error();
  };
  const string_map web{{"target.type", "webhook"}, {"target.address", "http://192.0.2.1/hunter2"}};
  const string_map mail{{"target.type", "mail"}, {"target.address", "smtp://192.0.2.1:25"}, {"target.from", "muster@example.org"},
                        {"target.to", "ops@example.org"}, {"target.username", "muster"}, {"target.password", "hunter2"}};
  BOOST_TEST((check({}, web).ok() && check({}, mail).ok()));
  for (const auto& checked : {check({{"target.address", "file:///hunter2"}}, web), check({{"target.to", "a@example.org"}}, web),
                              check({{"target.to", "a@example.org\r\nBcc: b@example.org"}}, mail), check({{"types", "logging"}}, mail),
                              check({{"types", "all"}}, {}), check({{"target.password", "hunter2\n"}}, {}),
                              check({{"target.type", "pager"}}, {})}) {
    BOOST_REQUIRE(!checked);
    BOOST_CHECK(checked.error().code == errc::bad_request);
    BOOST_TEST(checked.error().detail.find("hunter2") == std::string::npos, checked.error().detail);
  }
}

BOOST_AUTO_TEST_SUITE_END()
