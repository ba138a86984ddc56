#include "actors/events/narration.hpp"

#include <boost/test/unit_test.hpp>

namespace {

muster::event event_at(std::string action, std::string source, muster::string_map context = {}) {
  muster::event e;
  e.action = std::move(action);
  e.source = std::move(source);
  e.context = std::move(context);
  return e;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(narration)

BOOST_AUTO_TEST_CASE(event_line_names_the_object_the_action_and_the_requestor) {
  auto e = event_at("storage-volume-snapshot-renamed",
                    "/1.0/storage-pools/fast/volumes/custom/db/snapshots/s%201?project=shop",
                    {{"old_name", "s0"}});
  e.who = {std::string(64, 'a'), "tls", "192.0.2.1:4711"};
  BOOST_TEST(muster::events::narrate(e, "n2").text ==
             "Storage volume snapshot \"fast/db/s 1\" in project \"shop\" renamed "
             "(old_name=\"s0\"); by certificate aaaaaaaaaaaa from 192.0.2.1:4711 via n2");
  BOOST_TEST(muster::events::concerns(e, "db"));
  BOOST_TEST(!muster::events::concerns(e, "custom"));
}

BOOST_AUTO_TEST_CASE(failover_event_is_a_warning_that_names_both_members_and_the_data_loss) {
  const auto line =
      muster::events::narrate(event_at("instance-migrated", "/1.0/instances/db",
                                       {{"from", "n3"}, {"location", "n1"}, {"lost_seconds", "4"}}),
                              "");
  BOOST_CHECK(line.level == muster::log_level::warning);
  BOOST_TEST(line.text ==
             "Instance \"db\" failed over from \"n3\" to \"n1\"; up to 4 s of changes were lost; "
             "by muster (automatic)");
}

BOOST_AUTO_TEST_CASE(user_text_in_an_event_is_escaped_to_stay_on_one_quoted_line) {
  const auto e = event_at("instance-file-pushed", "/1.0/instances/db", {{"file", "a\"\n\x1b"}});
  BOOST_TEST(muster::events::narrate(e, "").text ==
             R"(Instance "db" file pushed (file="a\"\n\x1b"); by muster (automatic))");
}

BOOST_AUTO_TEST_CASE(failed_backup_is_an_error_that_names_its_vault) {
  const auto e = event_at("warning-raised", "/1.0/warnings",
                          {{"type", "Backup failed"},
                           {"severity", "high"},
                           {"entity_url", "/1.0/vaults/off"},
                           {"message", "no space"}});
  const auto line = muster::events::narrate(e, "");
  BOOST_CHECK(line.level == muster::log_level::error);
  BOOST_TEST(
      line.text.starts_with(R"(Warning "Backup failed" raised for vault "off": "no space")"));
  BOOST_TEST(muster::events::concerns(e, "off"));
}

BOOST_AUTO_TEST_SUITE_END()
