#include "actors/rpc/resumable_upload.hpp"

#include "actors/host/limits/rates.hpp"
#include "actors/node/runtime.hpp"
#include "actors/node/secrets.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/threads/waits.hpp"

#include <ratio>

namespace muster::rpc {

namespace {

/// The longest wait for the receiver to accept one chunk of data.
constexpr auto part_time_max = std::chrono::minutes(2);
/// The delay between attempts to resume a broken upload.
constexpr auto pause = std::chrono::milliseconds(200);
/// The amount of sent data that is kept for resuming. It exceeds what the socket buffers of a
/// connection can hold.
constexpr std::size_t resend_buffer_bytes = 32u << 20;

/// Returns the idle connections of replica syncs. A TLS handshake costs more than a small sync.
tls::kept_streams& idle_sync_connections() {
  static auto* const all = new tls::kept_streams;  // never destroyed: OpenSSL is cleaned up first
  return *all;
}

/// Returns a text that identifies one address of one run of the member's daemon.
std::string connection_key(const node::node& server, const member& to) {
  const auto running = server.now();
  const auto run = running ? (*running)->peers().run_of(to.id()) : incarnation{};
  return to.address + " " + to.fingerprint + " " + std::to_string(run.value);
}

}  // namespace

resumable_upload::resumable_upload(const member_client& client, member to, http_call call,
                                   const upload_options& how)
    : client_(client),
      to_(std::move(to)),
      id_(node::random_hex(16)),
      ask_(std::move(call.request)),
      pace_(client.server_, how.kind) {
  // Only a new connection notices quickly that a separate transfer network has failed.
  if (how.kind && how.kind() == transfer_kind::sync &&
      value_in(to_.own_config, "cluster.transfer_address").empty())
    reuse_key_ = connection_key(client.server_, to_);
  ask_.target += "&parcel=" + id_ + call.attempt_query;
  if (const auto row = client.server_.local_view()->by_name<storage_pool>({}, how.pool))
    rate_ = instances::copy_rate(value_in(row->config, "rsync.bwlimit")).value_or(0);
}

status resumable_upload::connect(const std::string& more) {
  const auto idle =
      body_ || reuse_key_.empty() ? nullptr : idle_sync_connections().take(reuse_key_);
  auto way = idle ? idle : dial_for_transfer(client_.server_, to_);
  MUSTER_TRY(way);
  auto ask = ask_;
  ask.target += more;
  auto body = tls::upload::begin(**way, std::move(ask), part_time_max);
  MUSTER_TRY(body);
  body_ = *std::move(body);
  connection_ = *std::move(way);
  liveness_ = std::make_unique<liveness_guard>(client_.liveness(), to_.id(),
                                               [on = connection_] { on->shutdown(); });
  return ok();
}

result<std::uint64_t> resumable_upload::query_received_bytes() const {
  auto way = dial_for_transfer(client_.server_, to_);
  MUSTER_TRY(way);
  const auto sent = client_.as_http(encode_call(query_upload{id_}));
  const auto answer =
      tls::ask(**way, sent.request, {clock::now() + limits::forward_deadline, 1u << 20, {}});
  MUSTER_TRY(answer);
  if (const auto known = status_of_response(answer); !known)
    return fail(errc::not_found, known.error().detail);
  const auto progress = decode_reply<query_upload::reply>(
      sent.encode_reply ? sent.encode_reply(answer->body) : answer->body);
  return progress ? result<std::uint64_t>(progress->bytes) : progress.error();
}

/// Reconnects, and resends the buffered data that the receiver has not got.
/// @errors errc::not_found: the receiver no longer knows the transfer
status resumable_upload::resend_buffered() {
  const auto received = query_received_bytes();
  MUSTER_TRY(received);
  const auto missing = sent_bytes_ - std::min(*received, sent_bytes_);
  if (missing > resend_buffer_.size())
    return fail(errc::not_found,
                "cannot resume the transfer: the missing data is no longer buffered");
  MUSTER_TRY(connect("&from=" + std::to_string(*received)));
  // Send small chunks, so that an early response of the receiver is noticed between them.
  constexpr std::size_t part_bytes = 1U << 16;
  // If the receiver responds early, stop without an error: `write` reads that response.
  for (auto at = resend_buffer_.size() - missing; at < resend_buffer_.size(); at += part_bytes)
    if (auto given = body_->give(std::string_view(resend_buffer_).substr(at, part_bytes)); !given)
      return body_->is_answered() ? ok() : given;
  return ok();
}

/// Returns whether the cluster considers the receiving member offline, as opposed to only this
/// connection being broken.
bool resumable_upload::is_lost() const {
  const auto progress = client_.server_.local_view()->row<member_standing>({}, {to_.id().value});
  return progress && progress->is_offline;
}

status resumable_upload::resume() {
  const auto deadline = clock::now() + limits::parcel_break_max;
  for (;;) {
    auto gone = resend_buffered();
    if (gone || gone.error().code == errc::not_found || is_lost() || clock::now() > deadline)
      return gone;
    storage::pause(pause, "the connection of an upload to return");
  }
}

result<tls::http_response> resumable_upload::await_response(clock::duration silence_max) {
  return body_->end({clock::now() + limits::order_time_max, 1u << 20, {}, silence_max});
}

status resumable_upload::write(std::string_view part) {
  if (rate_ != 0) {
    storage::pause(next_at_ - clock::now(), "the bandwidth limit");
    next_at_ = clock::now() + std::chrono::nanoseconds(part.size() * std::nano::den / rate_);
  }
  pace_.wait_for(part.size());
  if (!body_) MUSTER_TRY(connect({}));
  sent_bytes_ += part.size();
  if (resend_buffer_.size() > 2 * resend_buffer_bytes)
    resend_buffer_.erase(0, resend_buffer_.size() - resend_buffer_bytes);
  resend_buffer_ += part;
  if (!part.empty() && body_->give(part)) return ok();
  for (;;) {
    // Read the response: a receiver that has stopped reading has sent the reason.
    const auto answer = await_response(part.empty() ? part_time_max : limits::dial_deadline);
    const int said = answer ? answer->status : transfer_too_early;
    was_rejected_ = said != transfer_too_early && said != 200;
    if (said == 200 && part.empty() && answer->can_go_on && !reuse_key_.empty()) {
      liveness_.reset();
      idle_sync_connections().keep(reuse_key_, connection_);
    }
    if (said != transfer_too_early && (part.empty() || said != 200))
      return status_of_response(answer);
    MUSTER_TRY(resume());
    if (!part.empty()) return ok();
  }
}

}  // namespace muster::rpc
