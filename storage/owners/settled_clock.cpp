#include "storage/owners/settled_clock.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <map>
#include <mutex>
#include <sstream>
#include <sys/stat.h>

namespace muster::storage {

bool settled_time::has_expired(std::uint64_t made_ms, std::uint64_t end_ms) const {
  if (end_ms == 0) return false;
  for (const auto& one : jumps)
    if (made_ms >= one.from_ms && made_ms <= one.to_ms) end_ms += one.by_ms;
  return end_ms <= ms;
}

std::uint64_t settled_clock::read(std::uint64_t wall_ms, std::uint64_t steady_ms) {
  const auto went = steady_ms_ == 0 ? 0 : steady_ms - steady_ms_;
  steady_ms_ = steady_ms;
  const auto expected = at_ms_ + went;
  if (at_ms_ == 0 || wall_ms <= expected + slack_ms) {
    jump_seen_at_ = 0;
    if (stable_since_ms_ == 0 || wall_ms + slack_ms < expected) stable_since_ms_ = wall_ms;
    return at_ms_ = wall_ms;
  }
  const auto ahead = wall_ms - steady_ms;
  const auto apart = ahead > ahead_ms_ ? ahead - ahead_ms_ : ahead_ms_ - ahead;
  if (jump_seen_at_ == 0 || apart > slack_ms) {
    jump_seen_at_ = steady_ms;
    ahead_ms_ = ahead;
  }
  if (steady_ms - jump_seen_at_ < confirmation_ms) return at_ms_ = expected;
  jump_seen_at_ = 0;
  // At the first reading, the gap is the server's downtime and not a jump of the clock.
  if (stable_since_ms_ != 0) jumps_.push_back({stable_since_ms_, expected, wall_ms - expected});
  stable_since_ms_ = wall_ms;
  return at_ms_ = wall_ms;
}

namespace {

constexpr std::uint64_t kept_every_ms = 300'000;
constexpr std::size_t jumps_kept_max = 16;

struct stored_clock {
  settled_clock clock;
  std::uint64_t kept_at = 0;
  std::vector<clock_jump> earlier{};
  std::size_t jumps_kept = 0;  ///< how many of the jumps seen by this process have been stored
};

std::vector<clock_jump> all_jumps(const stored_clock& of) {
  auto all = of.earlier;
  all.insert(all.end(), of.clock.jumps().begin(), of.clock.jumps().end());
  if (all.size() > jumps_kept_max) all.erase(all.begin(), all.end() - jumps_kept_max);
  return all;
}

std::vector<clock_jump> load_jumps(const std::string& data_dir) {
  const auto text = read_file(data_dir + paths::clock_jumps);
  std::istringstream lines(text ? *text : std::string{});
  std::vector<clock_jump> all;
  for (clock_jump one; lines >> one.from_ms >> one.to_ms >> one.by_ms;) all.push_back(one);
  return all;
}

void store_jumps(const std::string& data_dir, stored_clock& of) {
  std::string text;
  for (const auto& one : all_jumps(of))
    text += std::to_string(one.from_ms) + " " + std::to_string(one.to_ms) + " " +
            std::to_string(one.by_ms) + "\n";
  if (write_file_durably(data_dir + paths::clock_jumps, text))
    of.jumps_kept = of.clock.jumps().size();
}

/// Loads the last trusted time and the recorded jumps. Earlier releases stored no time, so the
/// server's last start time is used in that case.
stored_clock load_clock(const std::string& data_dir) {
  const auto text = read_file(data_dir + paths::settled_clock, 64);
  const auto known = text ? units::number(*text) : std::nullopt;
  struct stat started{};
  const bool has_run = ::stat((data_dir + paths::identity).c_str(), &started) == 0;
  const auto before = has_run ? static_cast<std::uint64_t>(started.st_mtim.tv_sec) * 1000 : 0;
  return {settled_clock(known.value_or(before)), 0, load_jumps(data_dir)};
}

}  // namespace

settled_time settled_now(const std::string& data_dir) {
  static std::map<std::string, stored_clock> all;
  static std::mutex mutex;
  const std::lock_guard guard(mutex);
  auto at = all.find(data_dir);
  if (at == all.end()) at = all.emplace(data_dir, load_clock(data_dir)).first;
  auto& kept = at->second;
  const auto steady = steady_ms();
  const auto now = kept.clock.read(wall_ms(), steady);
  if (kept.jumps_kept != kept.clock.jumps().size()) store_jumps(data_dir, kept);
  const bool is_due = kept.kept_at == 0 || steady - kept.kept_at >= kept_every_ms;
  if (is_due && write_file_durably(data_dir + paths::settled_clock, std::to_string(now)))
    kept.kept_at = steady;
  return {now, all_jumps(kept)};
}

std::uint64_t settled_ms(const std::string& data_dir) { return settled_now(data_dir).ms; }

}  // namespace muster::storage
