#include "schemas/vault_plan.hpp"

#include "schemas/vault_secrets.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;

namespace {

constexpr std::uint64_t hour_ms = 3'600'000;

result<vault_plan> plan_with(string_map config) {
  vault v;
  v.config = std::move(config);
  v.config.try_emplace("to", "/mnt/nas");
  return plan_of(v);
}

}  // namespace

BOOST_AUTO_TEST_CASE(sftp_locations_are_parsed_in_url_and_scp_form_and_invalid_ones_are_refused) {
  const auto url = parse_vault_location("sftp://me@nas.example:2222/srv/a b");
  BOOST_REQUIRE(url.ok());
  BOOST_CHECK_EQUAL(url->login + "|" + url->port + "|" + url->path, "me@nas.example|2222|/srv/a b");
  BOOST_CHECK_EQUAL(parse_vault_location("sftp:nas:backups")->path, "backups");
  for (const char* bad : {"", "/", "nas", "sftp://-oX@h/a", "sftp://a b/c", "sftp://h:x/c",
                          "sftp://h", "s3:https://host", "rclone:x:y", "/a\nb"})
    BOOST_CHECK_MESSAGE(!parse_vault_location(bad).ok(), bad);
}

BOOST_AUTO_TEST_CASE(retention_policy_always_keeps_the_newest_backup) {
  const auto plan = plan_with({{"keep", " 7D, 4w ,12m"}, {"every", "6h"}});
  BOOST_REQUIRE(plan.ok());
  const std::vector<std::string> keep{"--keep-daily=7", "--keep-weekly=4", "--keep-monthly=12",
                                      "--keep-last=1"};
  BOOST_CHECK(plan->keep == keep);
  BOOST_CHECK_EQUAL(plan->every_ms, 6 * hour_ms);
  for (const char* bad : {"0d", "7d,3d", "d", "-1", "7 d"})
    BOOST_CHECK_MESSAGE(!plan_with({{"keep", bad}}).ok(), bad);
}

BOOST_AUTO_TEST_CASE(
    backup_is_due_at_its_scheduled_time_or_an_hour_after_a_failure_or_after_the_clock_was_set_back) {
  const auto plan = *plan_with({});
  vault_note run;
  run.tried_ms = run.saved_ms = 1000 * hour_ms;
  BOOST_CHECK(!is_run_due(plan, run, 1023 * hour_ms));
  BOOST_CHECK(is_run_due(plan, run, 1024 * hour_ms));
  BOOST_CHECK(is_run_due(plan, run, 900 * hour_ms));
  run.error = "away";
  run.tried_ms = 1024 * hour_ms;
  BOOST_CHECK(!is_run_due(plan, run, 1025 * hour_ms - 1));
  BOOST_CHECK(is_run_due(plan, run, 1025 * hour_ms));
  run.saved_ms = run.tried_ms - 1;  // an additional run was requested and failed
  BOOST_CHECK(is_run_due(plan, run, 1025 * hour_ms));
  BOOST_CHECK(!is_run_due(*plan_with({{"every", "never"}}), run, 5000 * hour_ms));
}

BOOST_AUTO_TEST_CASE(manual_backup_does_not_shift_the_scheduled_time_of_day) {
  const auto plan = *plan_with({{"at", "02:00"}});
  vault_note run;
  BOOST_CHECK(!is_run_due(plan, run, 2 * hour_ms - 1));
  BOOST_CHECK(is_run_due(plan, run, 2 * hour_ms));
  run.tried_ms = run.saved_ms = 12 * hour_ms;
  BOOST_CHECK(!is_run_due(plan, run, 26 * hour_ms - 1));
  BOOST_CHECK(is_run_due(plan, run, 26 * hour_ms));
  const auto often = *plan_with({{"at", "20:00"}, {"every", "6H"}});
  BOOST_CHECK_EQUAL(often.first_run_ms, 2 * hour_ms);
  BOOST_CHECK(!is_run_due(often, run, 14 * hour_ms - 1));
  BOOST_CHECK(is_run_due(often, run, 14 * hour_ms));
}

BOOST_AUTO_TEST_CASE(invalid_times_rates_and_exclusions_are_refused) {
  const std::vector<string_map> invalid{{{"at", "24:00"}},
                                        {{"at", "2"}},
                                        {{"at", "02:00"}, {"every", "5H"}},
                                        {{"at", "02:00"}, {"every", "never"}},
                                        {{"bandwidth", "fast"}},
                                        {{"bandwidth", "100"}},
                                        {{"exclude", "cache"}},
                                        {{"exclude", "/*"}},
                                        {{"exclude", "/a/../b"}},
                                        {{"expire", "soon"}},
                                        {{"records", "maybe"}}};
  for (const auto& config : invalid)
    BOOST_CHECK_MESSAGE(!plan_with(config).ok(), config.begin()->second);
}

BOOST_AUTO_TEST_CASE(text_key_files_are_decoded_like_in_restic_and_binary_files_are_refused) {
  using namespace std::string_view_literals;
  for (const auto text :
       {"\xEF\xBB\xBF k\xF0\x9F\x94\x91\r\n"sv, "\xFF\xFEk\0\x3D\xD8\x11\xDD\n\0"sv,
        "\xFE\xFF\0k\xD8\x3D\xDD\x11\0\xA0"sv})
    BOOST_CHECK_EQUAL(decode_secret_file(text).value(), "k\xF0\x9F\x94\x91");
  for (const auto text :
       {"k\0rest"sv, "k\xE9y"sv, "\xC0\x80"sv, "\xFF\xFEk"sv, "\xFF\xFE\x3D\xD8"sv, " \n"sv})
    BOOST_CHECK(!decode_secret_file(text).ok());
}
