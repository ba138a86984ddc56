#pragma once
#include "actors/workflows/peers/ask_member.hpp"
#include "actors/workflows/peers/transfers.hpp"

/// Streams files to another member.
namespace muster::workflows {

/// The HTTP status with which the receiver says that it has not yet seen the previous connection
/// end. The sender must ask again how many bytes were received.
inline constexpr int transfer_too_early = 425;

/// Uploads a stream of chunks to another member, and buffers the data that may not have arrived, so
/// that a new connection can resume a broken upload. The receiver is contacted only when the first
/// chunk is written. By then the sender has locked the source files, so a new upload cannot make
/// the receiver delete files that a concurrent upload has delivered.
class resumable_upload {
public:
  /// Creates an upload to the member `to`, without connecting yet.
  /// @param target path and query of the request
  /// @param pool the source pool, which determines the rate limit
  /// @param attempt_query query parameters that differ between attempts to send the same data
  static std::shared_ptr<resumable_upload> begin(const context& ctx, const caller& by,
                                                 const member& to, const std::string& target,
                                                 const std::string& pool,
                                                 const transfer_kind_now& kind = {},
                                                 const std::string& attempt_query = {});
  /// Sends one chunk of data. An empty chunk ends the upload and returns its result.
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
  std::shared_ptr<tls::stream> connection_;
  std::optional<tls::upload> body_;
  /// Aborts the upload if the receiving member goes offline.
  std::unique_ptr<liveness_guard> liveness_;
  std::uint64_t sent_bytes_ = 0;
  std::string resend_buffer_;    ///< the most recently sent data, kept for resuming
  std::uint64_t rate_ = 0;       ///< rate limit in bytes per second; 0: unlimited
  clock::time_point next_at_{};  ///< earliest time at which the next chunk may be sent
  transfer_pace pace_;
  bool was_rejected_ = false;
};

}  // namespace muster::workflows
