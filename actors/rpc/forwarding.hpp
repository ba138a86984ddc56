#pragma once
#include "actors/rpc/caller.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/result.hpp"

/// The headers by which a member acts for a client at another member.
namespace muster::rpc {

/// The User-Agent that marks a request as forwarded by a member. Browsers and clients never send
/// this value.
inline constexpr const char* forwarded_mark = "incus-cluster-client";
/// Returns the headers that identify the client to another member, which applies that client's
/// rights.
std::map<std::string, std::string> forwarded_headers(const caller& by);
/// Returns the headers for a request that one member makes of another. They carry the original
/// client's name, but not its restrictions.
std::map<std::string, std::string> headers_of_member(const caller& by);
/// Returns whether the headers carry the client's rights, because neither the trust store nor a
/// grant has them.
bool has_inline_rights(const requestor& who);
/// Sets `who.kind` and `who.certificate_id` from the header that `headers_of_member` writes.
/// Returns false if the header is missing or malformed.
bool read_rights(const std::string& header, requestor& who);

/// Returns the error for a failed connection to a member. The message says either that the member
/// is offline, or why else it cannot be reached.
failure unreachable(const std::string& member, const failure& why);

/// Encodes the grants of an OIDC user for a header. Members never pass on the user's token.
std::string grant_list(const std::vector<object_id>& grants);
std::vector<object_id> parse_grant_list(const std::string& list);

}  // namespace muster::rpc
