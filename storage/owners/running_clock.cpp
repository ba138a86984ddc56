#include "storage/owners/running_clock.hpp"

#include "schemas/basic/wall_clock.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <sstream>

namespace muster::storage {

namespace {

constexpr std::uint64_t stored_every_s = 300;

/// A stored reading of the running clock. The clock had the value `at` when the system's steady
/// clock showed `steady` seconds, during the boot with the id `boot`.
struct clock_reading {
  std::uint64_t at = 0;
  std::uint64_t steady = 0;
  std::string boot;
};

}  // namespace

std::uint64_t running_s(const std::string& data_dir) {
  const auto steady = steady_ms() / 1000;
  const auto known = read_file("/proc/sys/kernel/random/boot_id");
  const std::string boot = known ? *known : "unknown";
  clock_reading last;
  if (const auto text = read_file(data_dir + paths::running_clock, 256))
    std::istringstream(*text) >> last.at >> last.steady >> last.boot;
  const bool is_same_boot = boot.starts_with(last.boot) && steady >= last.steady;
  if (last.at < running_since_s)
    last = {std::max(wall_ms() / 1000, running_since_s), steady, {}};
  else if (!is_same_boot)
    last = {last.at, 0, {}};
  const auto now = last.at + steady - last.steady;
  if (last.boot.empty() || steady - last.steady >= stored_every_s)
    ignore_error(
        write_file_durably(data_dir + paths::running_clock,
                           std::to_string(now) + " " + std::to_string(steady) + " " + boot),
        "the next call stores the reading, and a lost reading only delays expiries");
  return now;
}

}  // namespace muster::storage
