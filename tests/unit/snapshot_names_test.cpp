#include "storage/instances/snapshot_names.hpp"

#include "storage/instances/schedule.hpp"

#include <boost/test/unit_test.hpp>

using muster::instances::next_snapshot_name;

namespace {

/// Sets the process's time zone for as long as it lives.
struct time_zone_setting {
  explicit time_zone_setting(const char* zone) {
    ::setenv("TZ", zone, 1);
    ::tzset();
  }
  ~time_zone_setting() {
    ::unsetenv("TZ");
    ::tzset();
  }
};

}  // namespace

BOOST_AUTO_TEST_CASE(snapshot_names_use_the_time_zone_of_the_schedule) {
  const time_zone_setting east("AAA-9");
  BOOST_TEST(*next_snapshot_name("{{ creation_date }}", {}, 1'700'000'000'000) ==
             "2023-11-15_07-13-20");
}

BOOST_AUTO_TEST_CASE(weekday_ranges_may_end_in_sunday) {
  const auto days_of = [](const std::string& field) {
    std::string days;
    std::tm at{};
    at.tm_mday = 1;
    for (; at.tm_wday < 7; ++at.tm_wday)
      if (muster::instances::names_minute("* * * * " + field, at, 0))
        days += std::to_string(at.tm_wday);
    return days;
  };
  for (const auto& [field, days] : {std::pair{"0-7", "0123456"},
                                    {"1-7", "0123456"},
                                    {"5-7", "056"},
                                    {"fri-sun", "056"},
                                    {"7", "0"},
                                    {"7-2", "012"},
                                    {"1-7/2", "0135"},
                                    {"2-7/2", "246"},
                                    {"*/2", "0246"},
                                    {"1-8", ""}})
    BOOST_CHECK_EQUAL(days_of(field), days);
}

BOOST_AUTO_TEST_CASE(snapshots_are_named_by_their_pattern) {
  const time_zone_setting utc("UTC0");
  constexpr std::uint64_t then = 1'700'000'000'000;  // 2023-11-14 22:13:20
  const auto name = [&](const char* pattern, const std::vector<std::string>& taken = {}) {
    const auto made = next_snapshot_name(pattern, taken, then);
    return made ? *made : "no: " + made.error().detail.substr(0, 16);
  };
  BOOST_TEST(name("") == "snap0");
  BOOST_TEST(name("", {"snap0", "snap7", "snapx", "other9"}) == "snap8");
  BOOST_TEST(name("a%db", {"a1b", "a5"}) == "a2b");
  BOOST_TEST(name("now", {"x"}) == "now");
  BOOST_TEST(name("now", {"now", "now-0"}) == "now-1");
  BOOST_TEST(name("{{ creation_date|date:\"2006-01-02_15-04-05\" }}") == "2023-11-14_22-13-20");
  BOOST_TEST(name("{{ creation_date|date:'2006-01-02_15-04-05' }}") == "2023-11-14_22-13-20");
  BOOST_TEST(name("{{creation_date | date: '20060102'}}") == "20231114");
  BOOST_TEST(name("at-{{creation_date}}") == "at-2023-11-14_22-13-20");
  for (const char* bad : {"%d%d", "{{ creation_date", "{{ secret }}", "{{creation_date|upper}}",
                          "{{creation_date|date:'2006\"}}", "{{creation_date|date:'}}"})
    BOOST_TEST(name(bad).starts_with("no: "));
}
