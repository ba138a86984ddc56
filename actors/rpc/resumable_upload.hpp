#pragma once
#include "actors/rpc/member_client.hpp"
#include "actors/rpc/transfers.hpp"

/// Streams files to another member.
namespace muster::rpc {

/// The HTTP status with which the receiver says that it has not yet seen the previous connection
/// end. The sender must ask again how many bytes were received.
inline constexpr int transfer_too_early = 425;

/// Uploads a stream of chunks to another member, and buffers the data that may not have arrived, so
/// that a new connection can resume a broken upload.
class resumable_upload final : public upload {
public:
  resumable_upload(const member_client& client, member to, http_call call,
                   const upload_options& how);
  status write(std::string_view part) override;
  [[nodiscard]] bool was_rejected() const override { return was_rejected_; }

private:
  status connect(const std::string& more);
  [[nodiscard]] result<std::uint64_t> query_received_bytes() const;
  status resend_buffered();
  [[nodiscard]] bool is_lost() const;
  status resume();
  result<tls::http_response> await_response(clock::duration silence_max);

  const member_client& client_;
  const member to_;
  const std::string id_;
  tls::http_request ask_;
  std::shared_ptr<tls::stream> connection_;
  std::string reuse_key_;  ///< empty if the connection serves only this upload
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

}  // namespace muster::rpc
