#include "storage/log/log_salvage.hpp"
#include "storage/log/raft_store.hpp"
#include "tests/simulation/world/sector_disk.hpp"

#include <boost/test/unit_test.hpp>

#include <cerrno>
#include <fcntl.h>

using namespace muster;
using namespace muster::storage;

namespace {

constexpr raft_store::sizes small_files{8192, 8192};
constexpr std::uint64_t last_index = 40;

raft::entry entry_at(std::uint64_t index) {
  raft::entry e;
  e.index = {index};
  e.term = {2};
  e.payload = blob::copy_of(std::string(600, 'x'));
  return e;
}

raft::snapshot_meta state_at(std::uint64_t index) {
  raft::snapshot_meta state;
  state.index = {index};
  state.term = {index == 0 ? 0U : 2U};
  return state;
}

/// A log of several files, with one record for each entry.
struct written_log {
  simulation::sector_disk disk;
  std::vector<log_position> ends;  ///< by index
  std::unique_ptr<raft_store> store = *raft_store::open("log", disk, small_files);

  written_log() {
    store->report_syncs([this](log_position end) { ends.push_back(end); });
    for (std::uint64_t i = 1; i <= last_index; ++i)
      BOOST_REQUIRE(store->write(raft::hard_state{{2}, {1}}, {}, {entry_at(i)}).ok());
  }
  /// Zeroes the record of an entry, which must not be the first of its file.
  void zero_record(std::uint64_t index) {
    const auto from = ends.at(index - 1);
    BOOST_REQUIRE(from.file == ends.at(index).file);
    disk_file file(disk, log_file::path_of("log", from.file), O_WRONLY | O_DSYNC);
    file.write(std::string(ends.at(index).offset - from.offset, '\0'), from.offset);
  }
  bool is_damaged(log_position synced = {}) {
    store.reset();
    const auto opened = raft_store::open("log", disk, small_files, synced);
    return !opened && opened.error().code == errc::corrupt;
  }
  void write_votes_into_a_new_file() {
    for (const auto file = ends.back().file; ends.back().file == file;)
      BOOST_REQUIRE(store->write(raft::hard_state{{3}, {1}}, {}, {}).ok());
  }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(log_damage, written_log)

BOOST_AUTO_TEST_CASE(lost_last_record_is_damage_only_if_it_was_synced) {
  zero_record(last_index);
  BOOST_TEST(is_damaged(ends.at(last_index)));
  BOOST_TEST(!is_damaged(ends.at(last_index - 1)));
}

BOOST_AUTO_TEST_CASE(lost_end_of_an_earlier_file_is_damage_even_without_a_gap_in_the_entries) {
  write_votes_into_a_new_file();
  zero_record(ends.size() - 2);
  BOOST_TEST(is_damaged());
}

BOOST_AUTO_TEST_CASE(missing_files_with_all_entries_are_damage) {
  write_votes_into_a_new_file();
  for (std::uint64_t file = 1; file < ends.back().file; ++file)
    BOOST_REQUIRE(disk.remove(log_file::path_of("log", file)) == 0);
  BOOST_TEST(is_damaged());
}

BOOST_AUTO_TEST_CASE(salvage_stops_at_a_gap_unless_the_state_covers_the_gap) {
  zero_record(3);
  const auto before_gap = salvage_log("log", disk, state_at(0));
  BOOST_TEST(before_gap.contents.entries.size() == 2U);
  BOOST_TEST(before_gap.last_readable.value == last_index);
  BOOST_CHECK((before_gap.contents.hard == raft::hard_state{{2}, {1}, true}));
  BOOST_TEST(salvage_log("log", disk, state_at(3)).contents.entries.size() == last_index - 3);
}

BOOST_AUTO_TEST_CASE(power_cut_at_any_step_of_a_replacement_leaves_a_damaged_or_a_repairing_log) {
  bool was_cut = true;
  for (std::size_t call = 0; was_cut; ++call) {
    written_log log;
    log.zero_record(last_index);
    log.store.reset();
    const auto synced = log.ends.back();
    const auto replace = [&] {
      const auto kept = salvage_log("log", log.disk, state_at(0)).contents;
      return raft_store::replace("log", log.disk, small_files, kept, synced).ok();
    };
    log.disk.fail_at(call, EIO, true, call + 1);
    was_cut = !replace();
    simulation::chance random(call + 1);
    log.disk.cut_power(random);
    if (log.is_damaged(synced)) BOOST_REQUIRE(replace());
    const auto found = (*raft_store::open("log", log.disk, small_files, synced))->take_contents();
    BOOST_TEST(found.hard.is_repairing);
    BOOST_TEST(found.entries.size() == last_index - 1);
  }
}

BOOST_AUTO_TEST_SUITE_END()
