#pragma once
#include "actors/link/tls/tls_stream.hpp"

#include <functional>
#include <map>
#include <string>

namespace muster::tls {

/// One request.
struct http_request {
  std::string method = "GET";
  std::string target;  ///< path and query
  std::string host = "muster";
  std::map<std::string, std::string> headers;
  std::string body;
};

struct http_response {
  int status = 0;
  std::map<std::string, std::string> headers;  ///< names in lower case
  std::string body;                            ///< empty if it went to `take`
  bool can_go_on = false;                      ///< the connection takes another request
};

struct http_options {
  clock::time_point deadline;
  std::size_t body_bytes_max = 64u << 20;
  /// Takes the body of a 2xx answer in parts instead of keeping it.
  std::function<status(std::string_view)> take;
  /// Without a byte for so long it is over, too.
  clock::duration silence_max = clock::duration::max();
  /// Sees what comes before such a body.
  std::function<void(const http_response&)> see_head{};
};

/// @errors errc::unavailable if nothing was sent; errc::unknown_outcome once the request was.
result<http_response> ask(stream& on, const http_request& request, const http_options& with);

/// A request whose body is sent while it comes into being.
class upload {
public:
  /// @param silence_max for each part. @errors errc::unavailable
  static result<upload> begin(stream& on, http_request request, clock::duration silence_max);
  /// @errors errc::unavailable, also when the other side has answered early: `end` tells why
  status give(std::string_view part);
  /// Returns whether an answer has arrived before the end of the body. Does not block.
  bool is_answered();
  /// That was all. @errors errc::unknown_outcome
  result<http_response> end(const http_options& with);

private:
  upload(stream& on, http_request request, clock::duration silence_max)
      : on_(&on), request_(std::move(request)), silence_max_(silence_max) {}
  stream* on_;
  http_request request_;
  clock::duration silence_max_;
};

/// Sends an upgrade and gives back the stream behind the 101. Any other answer: errc::forbidden
/// with its text.
status upgrade(stream& on, const http_request& request, const std::string& protocol,
               clock::time_point deadline);

}  // namespace muster::tls
