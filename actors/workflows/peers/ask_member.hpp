#pragma once
#include "actors/link/tls/https_client.hpp"
#include "actors/workflows/context.hpp"
#include "schemas/basic/limits.hpp"

/// Work that other members do.
namespace muster::workflows {

/// Browsers and clients never say that they are this.
inline constexpr const char* forwarded_mark = "incus-cluster-client";
/// By these another member knows for whom it is asked, and has the rights of that one.
std::map<std::string, std::string> forwarded_headers(const caller& by);
/// What members do for each other is theirs, whoever has asked the first one: its name comes along,
/// and its bounds do not.
std::map<std::string, std::string> headers_of_member(const caller& by);
/// Reads the kind and the certificate of `who` from the header that `headers_of_member` writes.
/// Returns false if the header is missing or malformed.
bool read_rights(const std::string& header, requestor& who);

/// What the other member says. @errors errc::unavailable with its words
status told_by(const result<tls::http_response>& answer);

/// What is said of a member that could not be dialled: it is offline, or there and something else
/// is wrong.
failure unreachable(const std::string& member, const failure& why);

/// Blocks until the work is done. @errors errc::unavailable
status ask_member(const context& ctx, const caller& by, const member& to, const std::string& method,
                  const std::string& path);
/// The same, and gives its answer, which may be large.
result<std::string> fetch_from_member(const context& ctx, const caller& by, const member& to,
                                      const std::string& method, const std::string& path,
                                      clock::duration within = limits::order_time_max);

}  // namespace muster::workflows
