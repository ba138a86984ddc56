#include "storage/identity.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/owners/running_clock.hpp"
#include "storage/owners/settled_clock.hpp"
#include "storage/threads/tasks.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <fstream>
#include <unistd.h>

using namespace muster;
namespace fs = std::filesystem;

namespace {

constexpr std::uint64_t minute = 60'000;
constexpr std::uint64_t day = 1440 * minute;
constexpr std::uint64_t today = 20'000 * day;

/// A temporary directory that holds the data directories and other files of a test.
struct folders {
  fs::path top = fs::temp_directory_path() / ("owners_test." + std::to_string(::getpid()));
  folders() { fs::create_directories(top); }
  ~folders() { fs::remove_all(top); }
  [[nodiscard]] std::string make(const std::string& name) const {
    fs::create_directories(top / name);
    return top / name;
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(owners)

BOOST_AUTO_TEST_CASE(clock_that_jumps_ahead_is_trusted_after_a_delay) {
  storage::settled_clock clock(today);
  std::uint64_t steady = 5 * minute;
  BOOST_TEST(clock.read(today + 40 * day, steady) == today);
  BOOST_TEST(clock.read(today + 40 * day + minute, steady += minute) == today + minute);
  // The clock jump was an error and is reverted: it has had no effect.
  BOOST_TEST(clock.read(today + 2 * minute, steady += minute) == today + 2 * minute);
  // A jump may also be correct, if the server was off for that long: it is accepted after ten
  // minutes.
  for (int n = 0; n < 10; ++n)
    BOOST_TEST(clock.read(today + 40 * day + n * minute, steady += minute) < today + day);
  BOOST_TEST(clock.read(today + 40 * day + 10 * minute, steady += minute) ==
             today + 40 * day + 10 * minute);
}

BOOST_AUTO_TEST_CASE(expiry_is_postponed_by_as_much_as_the_clock_was_behind) {
  storage::settled_clock clock(today);
  std::uint64_t steady = minute;
  const auto behind = today - 30 * day;
  clock.read(behind, steady);
  clock.read(behind + minute, steady += minute);  // a snapshot is made now
  const auto made = behind + minute;
  auto now = today;
  for (int n = 0; n < 12; ++n) now = clock.read(today + n * minute, steady += minute);
  const storage::settled_time then(now, clock.jumps());
  BOOST_TEST(now == today + 11 * minute);
  BOOST_TEST(!then.has_expired(made, made + day));
  BOOST_TEST(storage::settled_time(today + 2 * day, clock.jumps()).has_expired(made, made + day));
  BOOST_TEST(then.has_expired(today - 2 * day, today - day));
  BOOST_TEST(!then.has_expired(made, 0));
  // A gap from downtime is no jump, and delays no expiry.
  storage::settled_clock after_a_pause(today);
  for (int n = 0; n < 12; ++n) after_a_pause.read(today + 40 * day, steady += minute);
  BOOST_TEST(after_a_pause.jumps().empty());
}

BOOST_AUTO_TEST_CASE(clock_that_keeps_jumping_is_never_trusted) {
  storage::settled_clock clock(today);
  std::uint64_t steady = minute;
  for (std::uint64_t n = 1; n < 30; ++n)
    BOOST_TEST(clock.read(today + n * day, steady += minute) < today + 60 * minute);
}

BOOST_AUTO_TEST_CASE(small_and_backward_clock_steps_are_accepted_at_once) {
  storage::settled_clock clock(0);  // no earlier time is known
  BOOST_TEST(clock.read(today, minute) == today);
  BOOST_TEST(clock.read(today + 5 * minute, 2 * minute) == today + 5 * minute);
  BOOST_TEST(clock.read(today - day, 3 * minute) == today - day);
}

BOOST_AUTO_TEST_CASE(copied_or_restored_directory_does_not_count_as_created_by_this_server) {
  const folders at;
  const auto data_dir = at.make("d");
  const auto volume = at.make("d/v");
  const auto creation_token = storage::record_creation(data_dir, volume);
  BOOST_TEST(storage::is_created_here(data_dir, volume, creation_token));
  fs::copy(volume, at.top / "d/copy", fs::copy_options::recursive);
  BOOST_TEST(!storage::is_created_here(data_dir, at.top / "d/copy", creation_token));
  BOOST_REQUIRE(storage::begin_new_lineage(data_dir).ok());
  BOOST_TEST(!storage::is_created_here(data_dir, volume, creation_token));
  BOOST_TEST(!storage::is_created_here(data_dir, volume, ""));
  BOOST_TEST(
      storage::is_created_here(data_dir, volume, storage::record_creation(data_dir, volume)));
}

BOOST_AUTO_TEST_CASE(directory_without_a_creation_record_does_not_count_as_created_by_this_server) {
  const folders at;
  const auto data_dir = at.make("d");
  const auto volume = at.make("d/v");
  const auto creation_token = storage::record_creation(data_dir, volume);
  storage::remove_provenance(data_dir, volume);
  // The creation token in the directory proves nothing without the provenance file.
  BOOST_TEST(!storage::is_created_here(data_dir, volume, creation_token));
}

BOOST_AUTO_TEST_CASE(copied_data_directory_keeps_the_creation_records_of_its_volumes) {
  const folders at;
  const auto creation_token = storage::record_creation(at.make("d"), at.make("d/v"));
  fs::copy(at.top / "d", at.top / "new", fs::copy_options::recursive);
  BOOST_TEST(storage::is_created_here(at.top / "new", at.top / "new/v", creation_token));
}

BOOST_AUTO_TEST_CASE(creation_records_for_directories_of_an_earlier_release_are_written_only_once) {
  const folders at;
  const auto data_dir = at.make("d");
  const auto volume = at.make("d/v");
  BOOST_TEST(!storage::is_created_here(data_dir, volume, ""));
  storage::record_legacy_provenance(data_dir, {volume});
  BOOST_TEST(storage::is_created_here(data_dir, volume, ""));
  storage::remove_provenance(data_dir, volume);
  storage::record_legacy_provenance(data_dir, {volume});
  BOOST_TEST(!storage::is_created_here(data_dir, volume, ""));
}

BOOST_AUTO_TEST_CASE(clock_that_measures_uptime_across_reboots_never_goes_back) {
  const folders at;
  const auto data_dir = at.make("d");
  std::ofstream(data_dir + "/running-clock") << "1800000000 0 of-another-boot";
  const auto now = storage::running_s(data_dir);
  BOOST_TEST(now >= 1'800'000'000U);  // the stored value plus the time since the boot
  BOOST_TEST(storage::running_s(data_dir) - now <= 1U);
  fs::remove(data_dir + "/running-clock");
  BOOST_TEST(storage::running_s(data_dir) >= storage::running_since_s);
}

BOOST_AUTO_TEST_CASE(pool_belongs_only_to_the_server_whose_marker_it_carries) {
  const folders at;
  const auto one = at.make("one");
  const auto other = at.make("other");
  const auto pool = at.make("one/storage-pools/p");
  const auto number = storage::data_directory_id(one);
  BOOST_REQUIRE(number.ok());
  BOOST_TEST(*storage::data_directory_id(one) == *number);
  BOOST_TEST(*storage::data_directory_id(other) != *number);

  const auto fresh = std::string(other) + "/fresh";  // as the jobs of several pools do after a restore
  std::vector<storage::task<std::string>> callers(8);
  for (auto& caller : callers) caller = storage::start_task("caller", [&] { return *storage::data_directory_id(fresh); });
  for (auto& caller : callers) BOOST_TEST(caller.get() == *storage::data_directory_id(fresh));
  BOOST_TEST(storage::own_pools(one).empty());
  const storage::pool_mark mark{*number, one, "c", "n1"};
  BOOST_REQUIRE(storage::store_pool_mark(pool, mark).ok());
  BOOST_TEST((storage::load_pool_mark(pool) == mark));
  BOOST_TEST(storage::own_pools(one).size() == 1U);
  fs::create_directories(other + "/storage-pools");
  fs::create_directory_symlink(pool, other + "/storage-pools/p");
  BOOST_TEST(storage::own_pools(other).empty());
  BOOST_TEST(!storage::is_used_elsewhere(mark, one));
  BOOST_TEST(storage::is_used_elsewhere(mark, other));
  fs::rename(one, at.top / "moved");
  BOOST_TEST(!storage::is_used_elsewhere(mark, other));
}

BOOST_AUTO_TEST_CASE(failed_write_of_a_file_leaves_no_temporary_file) {
  const folders at;
  const auto occupied = at.make("clock");
  BOOST_TEST(!storage::write_file_durably(occupied, "1"));
  BOOST_TEST(!fs::exists(occupied + ".new"));
}

BOOST_AUTO_TEST_SUITE_END()
