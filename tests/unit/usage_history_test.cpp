#include "actors/usage/history_files.hpp"
#include "actors/usage/kernel_counters.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <fstream>

namespace {

namespace usage = muster::usage;

struct usage_directory {
  static constexpr std::uint64_t start_s = 1'800'000'000;
  std::string path = std::filesystem::temp_directory_path() / "muster.usage.XXXXXX";

  usage_directory() { BOOST_REQUIRE(::mkdtemp(path.data())); }
  usage_directory(const usage_directory&) = delete;
  usage_directory& operator=(const usage_directory&) = delete;
  ~usage_directory() {
    std::error_code failed;
    std::filesystem::remove_all(path, failed);
  }

  /// Uses a new object for every step, like a daemon that keeps restarting.
  void record(std::uint64_t offset_s, std::uint64_t cpu) const {
    BOOST_REQUIRE(usage::history_files(path)
                      .append({{0, start_s + offset_s, 7}, {1, start_s + offset_s, cpu}})
                      .ok());
  }
  [[nodiscard]] std::vector<std::uint64_t> cpu_in(const usage::period& range,
                                                  std::uint64_t offset_s) const {
    const auto points = usage::history_files(path).read(range, 1, start_s + offset_s);
    BOOST_REQUIRE(points.ok());
    std::vector<std::uint64_t> values;
    for (const auto& p : *points) values.push_back(p.cpu);
    return values;
  }
  [[nodiscard]] std::uint64_t stored_bytes() const {
    std::uint64_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(path)) bytes += file.file_size();
    return bytes;
  }
  void append_text(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(path + name).parent_path());
    std::ofstream(path + name, std::ios::app) << text;
  }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(usage_history, usage_directory)

using series = std::vector<std::uint64_t>;

BOOST_AUTO_TEST_CASE(every_period_is_complete_after_four_weeks_in_bounded_space) {
  constexpr auto end_s = 4 * usage::week.length_s;
  for (std::uint64_t at = 0; at < end_s; at += 30) record(at, at % 60 == 0 ? 100 : 300);
  BOOST_TEST(cpu_in(usage::hour, end_s).size() == 120U);
  BOOST_TEST(cpu_in(usage::day, end_s) == series(288, 200));
  BOOST_TEST(cpu_in(usage::week, end_s) == series(336, 200));
  BOOST_TEST(stored_bytes() <= 2U * 93 * 1024);
}

BOOST_AUTO_TEST_CASE(downtime_leaves_a_gap_and_keeps_the_unfinished_step) {
  record(0, 10);
  record(30, 30);
  record(36'000, 50);
  record(72'000, 70);
  BOOST_TEST(cpu_in(usage::hour, 72'030) == series{70});
  BOOST_TEST(cpu_in(usage::week, 72'030) == (series{20, 50, 70}));
}

BOOST_AUTO_TEST_CASE(recording_continues_after_a_torn_write_and_after_a_wrong_clock) {
  record(0, 1);
  append_text("/hour", std::string(100, '\0'));
  record(30, 3);
  BOOST_TEST(cpu_in(usage::hour, 60) == (series{1, 3}));
  record(40'000, 9);
  record(40'300, 9);
  record(600, 4);
  record(900, 5);
  BOOST_TEST(cpu_in(usage::day, 930) == (series{2, 4, 5}));
}

BOOST_AUTO_TEST_CASE(the_size_limit_shortens_the_history) {
  const usage::history_files files(path, 640);
  for (std::uint64_t n = 0; n < 100; ++n)
    BOOST_REQUIRE(files.append({{1, start_s + (30 * n), n}}).ok());
  BOOST_TEST(cpu_in(usage::hour, 3000).front() == 80U);
}

BOOST_AUTO_TEST_CASE(rates_are_per_second_and_never_negative) {
  const auto rates =
      usage::rates_between({1000, {.cpu = 500, .memory = 9, .network_sent = 80}},
                           {3000, {.cpu = 1'000'500, .memory = 5, .network_sent = 1}});
  BOOST_CHECK((rates == usage::point{.cpu = 500'000, .memory = 5}));
}

BOOST_AUTO_TEST_CASE(virtual_devices_of_the_host_are_not_counted) {
  append_text("/proc/stat", "cpu  10 20 30 999 999 15 25 0\n");
  for (const std::string disk : {"sda", "dm-0"})
    append_text("/sys/block/" + disk + "/stat", " 9 9 2 9 9 9 4 9\n");
  for (const std::string link : {"eno1", "br0", "eth0.7"})
    append_text("/sys/class/net/" + link + "/statistics/tx_bytes", "70\n");
  append_text("/sys/block/sda/device", "");
  append_text("/sys/class/net/eno1/device", "");
  BOOST_CHECK((
      usage::read_host_counters(path).totals ==
      usage::point{.cpu = 1'000'000, .disk_read = 1024, .disk_written = 2048, .network_sent = 70}));
}

BOOST_AUTO_TEST_SUITE_END()
