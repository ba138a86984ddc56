#pragma once
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>

namespace muster {

/// How long something took: how often up to each bound.
class durations {
public:
  static constexpr std::array<double, 14> bounds_s{.0001, .00025, .0005, .001, .0025, .005, .01,
                                                   .025,  .05,    .1,    .25,  1,     5,    30};
  void add(std::chrono::steady_clock::duration took) {
    const auto s = std::chrono::duration<double>(took).count();
    const auto at = std::lower_bound(bounds_s.begin(), bounds_s.end(), s) - bounds_s.begin();
    counts_[static_cast<std::size_t>(at)].fetch_add(1, std::memory_order_relaxed);
    sum_ns_.fetch_add(static_cast<std::uint64_t>(s * 1e9), std::memory_order_relaxed);
  }
  /// Of those that took longer than the bound before; the last one has no bound.
  [[nodiscard]] std::uint64_t count_in(std::size_t bucket) const { return counts_[bucket]; }
  [[nodiscard]] double sum_s() const { return static_cast<double>(sum_ns_) / 1e9; }

private:
  std::array<std::atomic<std::uint64_t>, bounds_s.size() + 1> counts_{};
  std::atomic<std::uint64_t> sum_ns_{0};
};

// clang-format off
/// What `/1.0/metrics` shows of them: member, name, text.
#define SHOWN_COUNTS(F) \
  F(writes_submitted, "muster_writes_total", "Writes that were submitted on this member.") \
  F(writes_refused, "muster_writes_refused_total", "Writes that were refused because there was no quorum.") \
  F(writes_unknown, "muster_writes_unknown_total", "Writes whose outcome is unknown.") \
  F(reads_indexed, "muster_reads_total", "Linearizable reads, which waited for a Raft read index.") \
  F(reads_stale, "muster_reads_stale_total", "Reads that were marked stale.") \
  F(entries_applied, "muster_entries_applied_total", "Log entries applied on this member.") \
  F(sessions_opened, "muster_sessions_opened_total", "Sessions opened with other members.") \
  F(sessions_closed, "muster_sessions_closed_total", "Sessions with other members that were closed.") \
  F(link_messages_sent, "muster_link_messages_sent_total", "Messages sent over the persistent connections to other members.") \
  F(member_requests, "muster_member_requests_total", "HTTPS requests sent to other members.") \
  F(member_handshakes, "muster_member_handshakes_total", "Connections that were opened to other members.") \
  F(link_messages_dropped, "muster_link_messages_dropped_total", "Messages to other members that were dropped because the send queue was full.") \
  F(events_cut, "muster_events_cut_total", "Event listeners that were disconnected because they were too slow.")
#define SHOWN_TIMES(F) \
  F(log_writes_took, "muster_log_write_seconds", "Time to write entries to the Raft log and sync them to disk.") \
  F(commits_took, "muster_commit_seconds", "Time from the submission of a write on this member until this member applied it.") \
  F(applies_took, "muster_apply_seconds", "How long it took to apply a group of entries.") \
  F(requests_took, "muster_request_seconds", "How long requests took to be answered.")
// clang-format on

/// What a member counts about itself. Plain atomics, filled from everywhere; `/1.0/metrics` reads
/// them.
struct metrics {
#define MUSTER_COUNT(member, name, about) std::atomic<std::uint64_t> member{0};
#define MUSTER_TIME(member, name, about) durations member;
  SHOWN_COUNTS(MUSTER_COUNT)
  SHOWN_TIMES(MUSTER_TIME)
  std::atomic<std::uint64_t> log_syncs{0};
  std::atomic<std::uint64_t> entries_written{0};
  std::atomic<std::uint64_t> elections_won{0};
  std::atomic<std::uint64_t> snapshots_made{0};
  std::atomic<std::uint64_t> snapshot_chunks_sent{0};
  std::atomic<std::uint64_t> snapshots_begun{0};      ///< fetches from the first chunk on
  std::atomic<std::uint64_t> snapshots_continued{0};  ///< fetches with chunks of an earlier attempt
  std::atomic<std::uint64_t> snapshot_chunks_taken{0};
  std::atomic<std::uint64_t> snapshot_chunks_damaged{0};
  // Turns of loops without which a server is of no use.
  std::atomic<std::uint64_t> log_turns{0};
  std::atomic<std::uint64_t> front_turns{0};
  std::atomic<std::uint64_t> instances_turns{0};
};

inline metrics& counts() {
  static metrics all;
  return all;
}

}  // namespace muster
