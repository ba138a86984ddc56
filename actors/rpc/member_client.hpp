#pragma once
#include "actors/link/tls/https_client.hpp"
#include "actors/rpc/client.hpp"
#include "actors/rpc/liveness_watch.hpp"

namespace muster::node {
class node;
}

namespace muster::rpc {

/// The route of all calls. The request's name follows as the last segment.
inline constexpr const char* calls_route = "/internal/calls/";
/// Carries the request of an upload or of a stream, in base64; the body is then the bulk data.
inline constexpr const char* call_header = "X-Muster-Call";
/// The content type of a response that holds an encoded `call_failure`.
inline constexpr const char* failure_type = "application/x-muster-failure";
/// The protocol to which `client::connect` upgrades.
inline constexpr const char* stream_protocol = "muster-machine";

/// A call as an HTTP request, with the function that turns the body of a successful response into
/// the encoded reply.
struct http_call {
  tls::http_request request;
  std::string attempt_query{};  ///< parameters that differ between uploads of the same subject
  std::function<result<std::string>(std::string)> encode_reply{};  ///< empty: the body is the reply
};
/// Translates a call to the route of earlier releases. Returns nothing if they do not have the
/// call.
using legacy_translation = std::function<std::optional<http_call>(const encoded_call&)>;

/// Sends calls over the HTTPS connections between members. Until the cluster's format level shows
/// that all members serve `calls_route`, calls use the routes of earlier releases.
class member_client final : public client {
public:
  member_client(node::node& server, legacy_translation legacy);

  [[nodiscard]] result<std::shared_ptr<tls::stream>> connect(
      const member& to, const encoded_call& call) const override;

  [[nodiscard]] liveness_watch& liveness() const { return liveness_; }

private:
  friend class resumable_upload;
  [[nodiscard]] result<std::string> send(const caller& by, const member& to,
                                         const encoded_call& call,
                                         const call_options& how) const override;
  [[nodiscard]] std::shared_ptr<upload> send_upload(const caller& by, const member& to,
                                                    const encoded_call& call,
                                                    const encoded_call& subject,
                                                    const upload_options& how) const override;
  [[nodiscard]] std::optional<http_call> as_legacy(const encoded_call& call) const;
  [[nodiscard]] http_call as_http(const encoded_call& call) const;
  [[nodiscard]] result<tls::http_response> exchange(const member& to,
                                                    const tls::http_request& request,
                                                    clock::time_point deadline,
                                                    const call_options& how) const;

  node::node& server_;
  const legacy_translation legacy_;
  mutable liveness_watch liveness_;
};

/// Returns the failure that a response reports, if any.
status status_of_response(const result<tls::http_response>& answer);

}  // namespace muster::rpc
