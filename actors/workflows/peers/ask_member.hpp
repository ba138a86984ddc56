#pragma once
#include "actors/link/tls/https_client.hpp"
#include "actors/workflows/context.hpp"
#include "schemas/basic/limits.hpp"

/// Sends requests to other members.
namespace muster::workflows {

/// The User-Agent that marks a request as forwarded by a member. Browsers and clients never send
/// this value.
inline constexpr const char* forwarded_mark = "incus-cluster-client";
/// Returns the headers that identify the client to another member, which applies that client's
/// rights.
std::map<std::string, std::string> forwarded_headers(const caller& by);
/// Returns the headers for a request that one member makes of another. They carry the original
/// client's name, but not its restrictions.
std::map<std::string, std::string> headers_of_member(const caller& by);
/// Sets `who.kind` and `who.certificate_id` from the header that `headers_of_member` writes.
/// Returns false if the header is missing or malformed.
bool read_rights(const std::string& header, requestor& who);

/// Converts another member's response to a status.
/// @errors errc::unavailable with that member's message
status status_of_response(const result<tls::http_response>& answer);

/// Returns the error for a failed connection to a member. The message says either that the member
/// is offline, or why else it cannot be reached.
failure unreachable(const std::string& member, const failure& why);

/// Sends a request to a member, and blocks until the work is done.
/// @errors errc::unavailable
status ask_member(const context& ctx, const caller& by, const member& to, const std::string& method,
                  const std::string& path);
/// Sends a request to a member and returns the response body, which may be large. Blocks the
/// calling thread.
result<std::string> fetch_from_member(const context& ctx, const caller& by, const member& to,
                                      const std::string& method, const std::string& path,
                                      clock::duration within = limits::order_time_max);

}  // namespace muster::workflows
