#include "actors/reconcile/keeper_core.hpp"
#include "actors/pools/pool_driver.hpp"
#include "actors/networks/drivers/network_driver.hpp"
#include "schemas/network_kinds.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <fstream>
#include <unistd.h>

using namespace muster;
using namespace muster::keeper;

namespace {

object pool(std::uint64_t id, std::uint64_t version, std::uint64_t reported = 0,
            part_state state = part_state::created) {
  storage_pool p;
  p.head.id = {id};
  p.name = "p" + std::to_string(id);
  p.across.version = version;
  p.across.parts[{1}] = {{}, state, {}, reported};
  return p;
}

situation of(std::vector<object> wanted) {
  situation now;
  now.self = {1};
  now.wanted = std::move(wanted);
  return now;
}

row_key key(std::uint64_t id) { return {table::storage_pool, {}, {id}}; }

leftover left(std::uint64_t id, std::uint64_t of, std::uint64_t on) {
  leftover l;
  l.head.id = {id};
  l.of = key(of);
  l.on = {on};
  return l;
}

using tasks = std::vector<task>;

result<string_map> make_dir_pool(const pool_request& w) {
  return find_driver(pool_drivers(), "dir")->make(w);
}
status remove_dir_pool(const pool_request& w) {
  return find_driver(pool_drivers(), "dir")->remove(w);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(keeper_plans)

BOOST_AUTO_TEST_CASE(what_is_wanted_and_not_here_is_made) {
  BOOST_CHECK(plan(of({pool(5, 1)})) == (tasks{{step::make, key(5)}}));
  auto pending = pool(5, 0);
  spread_of(pending)->is_pending = true;
  BOOST_CHECK(plan(of({pending, pool(6, 0)})).empty());
}

BOOST_AUTO_TEST_CASE(a_change_is_made_and_what_was_not_heard_is_said_again) {
  auto now = of({pool(5, 2, 1)});
  now.made[key(5)] = 1;
  BOOST_CHECK(plan(now) == (tasks{{step::make, key(5)}}));
  now.made[key(5)] = 2;
  BOOST_CHECK(plan(now) == (tasks{{step::report, key(5)}}));
  now.wanted = {pool(5, 2, 2)};
  BOOST_CHECK(plan(now).empty());
}

BOOST_AUTO_TEST_CASE(after_a_start_everything_is_made_sure_of) {
  auto now = of({pool(5, 1, 1)});
  now.made[key(5)] = 1;
  now.is_first = true;
  BOOST_CHECK(plan(now) == (tasks{{step::make, key(5)}}));
}

BOOST_AUTO_TEST_CASE(what_failed_waits_for_another_try_or_a_change) {
  auto now = of({pool(5, 1, 1, part_state::errored)});
  now.failed[key(5)] = 1;
  BOOST_CHECK(plan(now).empty());
  now.wanted = {pool(5, 2, 1, part_state::errored)};
  BOOST_CHECK(plan(now) == (tasks{{step::make, key(5)}}));
  now.failed.clear();
  now.wanted = {pool(5, 1, 1, part_state::errored)};
  now.made[key(5)] = 1;
  BOOST_CHECK(plan(now) == (tasks{{step::make, key(5)}}));
}

BOOST_AUTO_TEST_CASE(what_could_not_be_made_is_removed_at_once_and_a_failed_removal_waits) {
  auto now = of({});
  now.made[key(5)] = 0;
  now.left = {left(9, 5, 1)};
  now.failed[key(5)] = 1;
  BOOST_CHECK(plan(now) == (tasks{{step::remove, key(5)}}));
  now.failed[key(5)] = 0;
  BOOST_CHECK(plan(now).empty());
}

BOOST_AUTO_TEST_CASE(removals_come_first_and_leftovers_that_are_not_here_are_told) {
  auto now = of({pool(6, 1)});
  now.made[key(5)] = 1;
  now.left = {left(9, 5, 1), left(10, 4, 1), left(11, 4, 2)};
  BOOST_CHECK(plan(now) == (tasks{{step::remove, key(5)},
                                  {step::report_gone, {table::leftover, {}, {10}}},
                                  {step::make, key(6)}}));
}

BOOST_AUTO_TEST_CASE(a_row_that_is_only_missing_takes_nothing_along) {
  auto now = of({});
  now.made[key(5)] = 1;
  BOOST_CHECK(plan(now).empty());
  now.left = {left(9, 5, 2)};  // of another member
  BOOST_CHECK(plan(now).empty());
  now.long_absent = {key(5)};
  BOOST_CHECK(plan(now) == (tasks{{step::remove, key(5)}}));
}

BOOST_AUTO_TEST_CASE(what_was_made_for_another_cluster_goes) {
  auto now = of({pool(5, 1)});
  now.made[key(5)] = 1;
  now.strange = {key(5)};
  BOOST_CHECK(plan(now) == (tasks{{step::remove, key(5)}, {step::make, key(5)}}));
}

BOOST_AUTO_TEST_CASE(the_log_knows_each_type_of_network) {
  BOOST_TEST(networks::network_drivers().size() == network_kinds.size());
  for (const auto& d : networks::network_drivers()) {
    const auto kind = kind_of_network(d.name);
    BOOST_TEST(!kind.nictype.empty(), d.name);
    const auto has_parent = [](const config_key& k) { return k.name == "parent"; };
    BOOST_TEST(kind.has_parent == std::any_of(d.keys.begin(), d.keys.end(), has_parent), d.name);
  }
}

BOOST_AUTO_TEST_CASE(a_pool_moves_with_the_data_directory) {
  namespace fs = std::filesystem;
  const auto top = fs::temp_directory_path() / ("keeper_test." + std::to_string(::getpid()));
  const auto was = (top / "was").string();
  const auto is = (top / "is").string();
  fs::create_directories(top);
  auto made = make_dir_pool({was, "p", {}, std::nullopt, false});
  BOOST_REQUIRE(made.ok());
  const string_map noted = *made;
  BOOST_TEST(noted.at("source") == was + "/storage-pools/p");
  fs::rename(was, is);
  made = make_dir_pool({is, "p", noted, noted, true});
  BOOST_REQUIRE(made.ok());
  BOOST_TEST(made->at("source") == is + "/storage-pools/p");
  fs::remove_all(is);  // it is gone, and stays so
  BOOST_TEST(!make_dir_pool({is, "p", noted, noted, true}).ok());
  fs::create_directories(is + "/storage-pools/p");  // asked for by name: another's
  BOOST_TEST(!make_dir_pool({is, "p", noted, std::nullopt, false}).ok());
  fs::remove_all(top);
}

namespace {

/// A server with a pool elsewhere.
struct pool_elsewhere {
  std::filesystem::path top =
      std::filesystem::temp_directory_path() / ("keeper_test.e" + std::to_string(::getpid()));
  const std::string source = top / "source";
  pool_elsewhere() { std::filesystem::create_directories(source); }
  ~pool_elsewhere() { std::filesystem::remove_all(top); }

  [[nodiscard]] pool_request of(const std::string& server, const std::string& cluster = "c") const {
    pool_request w{top / server, "p", {{"source", source}}, std::nullopt, false};
    w.cluster = cluster;
    w.server = server;
    return w;
  }
  void hold(const std::string& name) const {
    std::filesystem::create_directories(source + "/" + name);
  }
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_pool_has_one_server) {
  const pool_elsewhere p;
  BOOST_REQUIRE(make_dir_pool(p.of("n1")).ok());
  BOOST_TEST(make_dir_pool(p.of("n1")).ok());
  BOOST_TEST(!make_dir_pool(p.of("n2")).ok());
  auto drill = p.of("n1");
  drill.data_dir = p.top / "drill";
  BOOST_TEST(!make_dir_pool(drill).ok());
  std::filesystem::remove_all(p.top / "n1");  // its server is lost
  BOOST_TEST(!make_dir_pool(p.of("n2")).ok());
  BOOST_TEST(make_dir_pool(drill).ok());              // who takes its place gets it
  std::ofstream(p.source + "/.muster-pool").close();  // or whoever somebody gives it to
  BOOST_TEST(make_dir_pool(p.of("n2", "d")).ok());
  BOOST_TEST(std::filesystem::is_empty(p.source));
}

BOOST_AUTO_TEST_CASE(a_folder_is_one_pool) {
  const pool_elsewhere p;
  const auto first = p.of("n1");
  BOOST_REQUIRE(make_dir_pool(first).ok());
  auto second = first;
  second.name = "q";
  second.others = {"p"};
  BOOST_TEST(!make_dir_pool(second).ok());
  second.before = second.config;  // an earlier version has made it
  BOOST_REQUIRE(make_dir_pool(second).ok());
  p.hold("custom/v");
  BOOST_TEST(remove_dir_pool(second).ok());
  BOOST_TEST(std::filesystem::exists(p.source + "/custom/v"));
  auto again = first;
  again.before = again.config;
  again.has_mark = true;
  BOOST_TEST(make_dir_pool(again).ok());
}

BOOST_AUTO_TEST_CASE(a_copied_data_directory_has_its_own_pools) {
  namespace fs = std::filesystem;
  const pool_elsewhere p;
  const auto was = (p.top / "was").string();
  const auto is = (p.top / "is").string();
  const auto made = make_dir_pool({was, "p", {}, std::nullopt, false});
  BOOST_REQUIRE(made.ok());
  fs::copy(was, is, fs::copy_options::recursive);
  std::ofstream(is + "/storage-pools/p/.muster-pool")
      << "number: " << std::ifstream(was + "/number").rdbuf() << "data directory: " << was << "\n";
  const auto copied = make_dir_pool({is, "p", *made, *made, true});
  BOOST_REQUIRE(copied.ok());
  BOOST_TEST(copied->at("source") == is + "/storage-pools/p");
}

BOOST_AUTO_TEST_CASE(a_pool_that_is_not_there_is_waited_for) {
  const pool_elsewhere p;
  auto w = p.of("n1");
  w.before = w.config;
  w.has_mark = true;
  BOOST_TEST(!make_dir_pool(w).ok());
  w.has_mark = false;  // an earlier version has made it
  w.is_in_use = true;
  BOOST_TEST(!make_dir_pool(w).ok());
  p.hold("custom");
  BOOST_TEST(make_dir_pool(w).ok());
}

BOOST_AUTO_TEST_CASE(a_deleted_pool_leaves_what_it_does_not_know) {
  const pool_elsewhere p;
  const auto w = p.of("n1");
  BOOST_REQUIRE(make_dir_pool(w).ok());
  p.hold("images/2024");
  p.hold("images/" + std::string(64, 'a'));
  p.hold("trash/photos.2019");
  p.hold("trash/i5.1760000000");
  BOOST_TEST(remove_dir_pool(w).ok());
  BOOST_TEST(std::filesystem::exists(p.source + "/images/2024"));
  BOOST_TEST(std::filesystem::exists(p.source + "/trash/photos.2019"));
  BOOST_TEST(!std::filesystem::exists(p.source + "/images/" + std::string(64, 'a')));
  BOOST_TEST(!std::filesystem::exists(p.source + "/trash/i5.1760000000"));
}

BOOST_AUTO_TEST_SUITE_END()
