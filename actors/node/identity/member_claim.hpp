#pragma once
#include "actors/node/identity/run_history.hpp"

#include <optional>

namespace muster::node {

/// The request header with a `member_claim`. Older builds send none.
inline constexpr const char* claim_header = "x-muster-claim";
/// The response header that marks a claim as permanently rejected. The body has the reason.
inline constexpr const char* excluded_header = "x-muster-excluded";

/// The identity that a server claims when it asks for a link or announces its address. The
/// certificate alone does not distinguish a member from a copy of its disk.
struct member_claim {
  member_id member;
  /// The sender's `identity::epoch_random`, which changes when the cluster is recovered.
  std::uint64_t epoch = 0;
  std::string address;  ///< the address at which the sender listens
  /// The incarnations of the sender's recent runs. If the sender is excluded, that fact is sent
  /// without the reason, except for `leader_set_back_reason`.
  run_history history;
  member_id receiver;
  /// The incarnation that the sender's cluster state records for the receiver.
  incarnation receiver_run;
};

std::string to_header(const member_claim& claim);
/// Parses the value of `claim_header`. Returns nothing for an empty or malformed header.
std::optional<member_claim> parse_claim(const std::string& header);

}  // namespace muster::node
