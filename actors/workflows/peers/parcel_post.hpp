#pragma once
#include "actors/workflows/peers/ask_member.hpp"
#include "actors/workflows/peers/transfers.hpp"

/// Files on their way to another member.
namespace muster::workflows {

/// Status of an answer: the connection before is not known to have ended. Ask how much came.
inline constexpr int parcel_too_early = 425;

/// Takes the files, part by part, and keeps what may not have come yet: where a connection breaks
/// off, the next goes on. The other member hears of it with the first part: whoever sends holds
/// what it sends from by then, and nobody clears away what somebody else has brought there.
class parcel_post {
public:
  /// @param target path and query of the request
  /// @param pool it comes from: how fast it may go
  /// @param attempt_query parameters that differ between attempts to send the same thing
  static std::shared_ptr<parcel_post> begin(const context& ctx, const caller& by, const member& to,
                                            const std::string& target, const std::string& pool,
                                            const transfer_kind_now& kind = {},
                                            const std::string& attempt_query = {});
  /// An empty part is the end, and asks what has become of it.
  status take(std::string_view part);
  /// Returns whether the other member answered with an error, as opposed to not answering.
  [[nodiscard]] bool was_rejected() const { return was_rejected_; }

private:
  parcel_post(const context& ctx, const caller& by, member to, const std::string& target,
              const transfer_kind_now& kind);
  status connect(const std::string& more);
  [[nodiscard]] result<std::uint64_t> ask_how_much_came() const;
  status give_rest();
  [[nodiscard]] bool is_lost() const;
  status go_on();
  result<tls::http_response> ask_end(clock::duration silence_max);

  const context& ctx_;
  const member to_;
  const std::string id_;
  tls::http_request ask_;
  std::shared_ptr<tls::stream> way_;
  std::optional<tls::upload> body_;
  std::unique_ptr<heard_while> there_;  ///< else a part waits for a member that takes no more
  std::uint64_t given_ = 0;
  std::string kept_;             ///< the last that was given
  std::uint64_t rate_ = 0;       ///< most bytes a second; 0: as it comes
  clock::time_point next_at_{};  ///< before that no part goes
  transfer_pace pace_;
  bool was_rejected_ = false;
};

}  // namespace muster::workflows
