#pragma once
#include "schemas/basic/strong.hpp"

#include <cstdint>
#include <vector>

/// When the containers of a member that is lost may be started elsewhere. A member holds a lease,
/// renewed by each read that a quorum has confirmed since it was asked; when that is over, its
/// guard ends them, whatever else the member does. The leader waits until no lease can hold. Pure.
namespace muster::fence {

/// Within this time after the end of a lease the guard has ended what it guards.
constexpr std::uint64_t end_ms = 1000;
/// So late a member may be heard here: a longer pause of this process is noticed.
constexpr std::uint64_t deaf_ms = 500;

/// @param threshold_s `cluster.healing_threshold`; 0: there is none, and no lease
std::uint64_t lease_ms(std::uint64_t threshold_s);
/// Silence after which a lease of this length is over and nothing runs behind it. Clocks may differ
/// by one in a hundred.
std::uint64_t silence_ms(std::uint64_t lease_ms);

struct heard {
  member_id id;
  std::uint64_t last_ms = 0;   ///< as `now_ms`; 0: never since this process began
  std::uint64_t lease_ms = 0;  ///< the longest it may hold; 0: none, its containers run on
  /// A lease that the member has taken once, and when this process first saw its record; 0: none.
  std::uint64_t extension_ms = 0;
  std::uint64_t extension_seen_ms = 0;
  /// The grace time of a planned stop, and when this process first saw its record; 0: none.
  std::uint64_t grace_ms = 0;
  std::uint64_t stop_seen_ms = 0;

  /// Returns when the extension is certainly over.
  [[nodiscard]] std::uint64_t extension_end_ms() const {
    return extension_ms == 0 ? 0 : extension_seen_ms + silence_ms(extension_ms);
  }
};

/// After a whole cluster was off, some servers boot later than others: one that nobody has heard
/// yet is lost after so long.
constexpr std::uint64_t unheard_ms = 300'000;

/// What a leader knows of the others' silence.
class silence_watch {
public:
  /// To be called all the time, also while another member leads. Who has led before may have
  /// answered reads: silence counts from when this one began to.
  /// @param now_ms of a clock that never goes back
  /// @param threshold_ms least silence after which anybody is lost
  std::vector<member_id> lost(std::uint64_t now_ms, bool leads, const std::vector<heard>& all,
                              std::uint64_t threshold_ms);
  /// Returns when `lost` will report a member that has a lease, if the member stays silent.
  [[nodiscard]] std::uint64_t lost_at_ms(const heard& m, std::uint64_t threshold_ms) const;

private:
  std::uint64_t since_ms_ = 0;
  std::uint64_t looked_ms_ = 0;
};

}  // namespace muster::fence
