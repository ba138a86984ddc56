#pragma once
#include "actors/workflows/peers/ask_member.hpp"
#include "actors/workflows/peers/transfers.hpp"

/// Streams files to another member.
namespace muster::workflows {

/// HTTP status: the previous connection is not known to have ended. Ask how much was received.
inline constexpr int transfer_too_early = 425;

/// Sends files in parts, and buffers what may not have arrived, so that a new connection can resume
/// a broken one. The other member is first contacted with the first part: by then the sender has
/// locked its source, so no sender clears away what another has delivered.
class resumable_upload {
public:
  /// Creates a transfer.
  /// @param target path and query of the request
  /// @param pool the source pool, which determines the rate limit
  /// @param attempt_query parameters that differ between attempts to send the same thing
  static std::shared_ptr<resumable_upload> begin(const context& ctx, const caller& by,
                                                 const member& to, const std::string& target,
                                                 const std::string& pool,
                                                 const transfer_kind_now& kind = {},
                                                 const std::string& attempt_query = {});
  /// Sends a part. An empty part ends the transfer and returns its result.
  status write(std::string_view part);
  /// Returns whether the other member answered with an error, as opposed to not answering.
  [[nodiscard]] bool was_rejected() const { return was_rejected_; }

private:
  resumable_upload(const context& ctx, const caller& by, member to, const std::string& target,
                   const transfer_kind_now& kind);
  status connect(const std::string& more);
  [[nodiscard]] result<std::uint64_t> query_received_bytes() const;
  status resend_buffered();
  [[nodiscard]] bool is_lost() const;
  status resume();
  result<tls::http_response> await_response(clock::duration silence_max);

  const context& ctx_;
  const member to_;
  const std::string id_;
  tls::http_request ask_;
  std::shared_ptr<tls::stream> way_;
  std::optional<tls::upload> body_;
  std::unique_ptr<liveness_guard> there_;  ///< aborts a send to a member that has gone silent
  std::uint64_t given_ = 0;
  std::string kept_;             ///< the most recent data, for resuming
  std::uint64_t rate_ = 0;       ///< bytes per second; 0: unlimited
  clock::time_point next_at_{};  ///< earliest time for the next part
  transfer_pace pace_;
  bool was_rejected_ = false;
};

}  // namespace muster::workflows
