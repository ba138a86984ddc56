#pragma once
#include "actors/node/local_member.hpp"
#include "storage/threads/channel.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::audit {

/// Adds the requests that change no record, such as commands in instances and denied requests, to
/// the event history. No request waits for the Raft log.
class audit_trail {
public:
  explicit audit_trail(node::local_member& server) : server_(server) {}

  /// Queues an event. Thread-safe.
  void record(const event& e);
  /// Queues the event of a denied request. Beyond 60 a minute, the denials of one client are only
  /// counted, so that they cannot displace the history. Thread-safe.
  void record_denial(const event& e);

  /// Waits briefly for events and commits them. Returns the delay until the next call.
  std::chrono::milliseconds reconcile();
  /// Makes `reconcile` return at once. Later events only reach the daemon's log.
  void close() { queued_.close(); }

private:
  using clock = std::chrono::steady_clock;
  static constexpr std::size_t queued_events_max = 10'000;
  struct denial_count {
    clock::time_point since = clock::now();
    std::uint64_t count = 0;
    event last;
  };
  void summarize_denials();

  node::local_member& server_;
  storage::channel<event> queued_{queued_events_max};
  storage::shared_map<std::string, denial_count> denials_;  ///< by client
  std::vector<event> unwritten_;
};

}  // namespace muster::audit
