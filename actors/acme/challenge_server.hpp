#pragma once
#include "actors/node/local_member.hpp"
#include "storage/threads/tasks.hpp"

/// Answers HTTP-01 challenges on every member.
namespace muster::acme {

/// Returns the response to a challenge. During an order, waits a few seconds for an unknown token,
/// because the ACME service can ask before the leader has committed the token.
std::optional<std::string> challenge_response(const node::local_member& server,
                                              const std::string& token);

/// Serves the challenges over plain HTTP until the returned thread is destroyed.
/// @param address [HOST]:PORT
result<storage::task<>> serve_challenges(const node::local_member& server,
                                         const std::string& address);

}  // namespace muster::acme
