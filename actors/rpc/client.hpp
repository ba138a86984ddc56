#pragma once
#include "actors/rpc/call.hpp"
#include "actors/rpc/caller.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/streams.hpp"

#include <memory>
#include <stop_token>

namespace muster::tls {
class stream;
}

namespace muster::rpc {

/// The purpose of a bulk transfer. Moves of instances and syncs of replicas have separate bandwidth
/// limits, so that neither waits for the other.
enum class transfer_kind : unsigned char { move, sync };
/// A function that returns the current kind of a running transfer. An empty function means that the
/// transfer is a move.
using transfer_kind_now = std::function<transfer_kind()>;

struct call_options {
  clock::duration timeout = limits::order_time_max;
  /// A query uses an idle connection if there is one, and fails at once if the member is offline.
  /// Any other call gets its own connection, and is aborted if the member stays offline.
  bool is_query = false;
  part_sink take{};  ///< if set, receives a bulk reply in chunks
  clock::duration silence_max = clock::duration::max();
  std::stop_token stop{};
  bool* was_answered = nullptr;  ///< if set, receives whether the result is the member's own answer
  /// Lets a call that is not a query use an idle connection. Only for calls that may be repeated.
  bool reuses_connection = false;
};

struct upload_options {
  std::string pool;  ///< the source pool, which determines the rate limit
  transfer_kind_now kind{};
};

/// The data of a call, on its way to another member. The receiver is contacted only when the first
/// chunk is written. By then the sender has locked the source files, so a new upload cannot make
/// the receiver delete files that a concurrent upload has delivered.
class upload {
public:
  upload() = default;
  upload(const upload&) = delete;
  upload& operator=(const upload&) = delete;
  virtual ~upload() = default;

  /// Sends one chunk of data. An empty chunk ends the upload and returns the result of the call.
  virtual status write(std::string_view part) = 0;
  /// Returns whether the other member answered with an error, as opposed to not answering.
  [[nodiscard]] virtual bool was_rejected() const = 0;
};

/// Calls other members. A call returns the error of the member's handler unchanged;
/// errc::unavailable if the request was not sent; or errc::unknown_outcome if the answer was lost.
/// All calls block. Thread-safe.
class client {
public:
  client() = default;
  client(const client&) = delete;
  client& operator=(const client&) = delete;
  virtual ~client() = default;

  template <class Request>
  [[nodiscard]] result<reply_of<Request>> call(const caller& by, const member& to,
                                               const Request& request,
                                               const call_options& how = {}) const {
    return decode_reply<reply_of<Request>>(send(by, to, encode_call(request), how));
  }

  /// Sends the query `request_for(member)` to each member in parallel. Returns the results in the
  /// order of `all`.
  template <class Make, class Request = std::invoke_result_t<Make, const member&>>
  [[nodiscard]] std::vector<result<reply_of<Request>>> query_each(const std::vector<member>& all,
                                                                  const Make& request_for,
                                                                  clock::duration timeout) const {
    std::vector<result<reply_of<Request>>> replies;
    for (auto& one :
         send_each(all, [&](const member& m) { return encode_call(request_for(m)); }, timeout))
      replies.push_back(decode_reply<reply_of<Request>>(std::move(one)));
    return replies;
  }

  /// Prepares a call with bulk data. A new upload replaces an unfinished upload of the same
  /// request; a request with a member function `subject` is compared by that function's result.
  template <class Request>
  [[nodiscard]] std::shared_ptr<upload> begin_upload(const caller& by, const member& to,
                                                     const Request& request,
                                                     const upload_options& how) const {
    if constexpr (requires { request.subject(); })
      return send_upload(by, to, encode_call(request), encode_call(request.subject()), how);
    else
      return send_upload(by, to, encode_call(request), encode_call(request), how);
  }

  /// Opens a two-way stream to the handler of a call. Its bandwidth is limited to
  /// `cluster.move_bandwidth`.
  [[nodiscard]] virtual result<std::shared_ptr<tls::stream>> connect(
      const member& to, const encoded_call& call) const = 0;

private:
  [[nodiscard]] virtual result<std::string> send(const caller& by, const member& to,
                                                 const encoded_call& call,
                                                 const call_options& how) const = 0;
  [[nodiscard]] virtual std::shared_ptr<upload> send_upload(const caller& by, const member& to,
                                                            const encoded_call& call,
                                                            const encoded_call& subject,
                                                            const upload_options& how) const = 0;
  [[nodiscard]] std::vector<result<std::string>> send_each(
      const std::vector<member>& all, const std::function<encoded_call(const member&)>& call_for,
      clock::duration timeout) const;
};

}  // namespace muster::rpc
