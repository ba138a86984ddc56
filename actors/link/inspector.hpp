#pragma once
#include "actors/link/inspection.hpp"
#include "schemas/codec/codec.hpp"
#include "storage/threads/shared_map.hpp"

#include <chrono>
#include <future>
#include <vector>

namespace muster::link {

/// Asks a member's actors for the probe's report. An actor that has not answered is not asked
/// again, so probes neither fill the mailbox of a stuck actor nor wait for it twice. Thread-safe.
class inspector {
public:
  using clock = std::chrono::steady_clock;

  /// Longer than the scheduler waits for a silent member, and shorter than `muster probe` waits.
  static constexpr std::chrono::milliseconds answer_timeout{1500};

  /// Returns one report for each name, in the order of `actors`. Blocks for at most
  /// `answer_timeout`.
  std::vector<codec::actor_report> inspect_all(const std::vector<inspected_actor>& actors);

private:
  struct answer {
    clock::time_point given_at;
    string_map facts;
  };
  struct question {
    clock::time_point asked_at;
    /// Holds no value if the message was dropped, because the actor does not run.
    std::shared_future<std::optional<answer>> reply;
  };
  question ask(const inspected_actor& actor);

  storage::shared_map<std::string, question> last_questions_;
};

}  // namespace muster::link
