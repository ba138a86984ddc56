#pragma once
#include "http/routing/api.hpp"
#include "http/routing/spilling_writer.hpp"
#include "schemas/basic/streams.hpp"

/// Responses whose body is sent while it is produced. These functions block until its first bytes
/// exist.
namespace muster::http {

/// Returns whether the client asks for a backup as the response, instead of a stored backup.
inline bool wants_stream(const request& r) {
  return r.header("accept") == "application/octet-stream";
}
/// Runs `produce` on a thread of its own. A failure after the first bytes aborts the connection.
response streamed_response(std::function<status(const part_sink&)> produce,
                           const slow_reader_policy& policy = {});
/// Forwards a request to a member, and relays the stream that the member responds with.
response forward_for_stream(api& a, const request& r, member_id to);

}  // namespace muster::http
