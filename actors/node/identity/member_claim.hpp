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
  std::uint64_t epoch = 0;  ///< the sender's `identity::epoch_random`
  std::string address;      ///< the address at which the sender listens
  run_history history;      ///< the sender's runs; an exclusion is sent without its reason
  member_id receiver;
  incarnation receiver_run;  ///< the receiver's last run according to the sender's cluster state
};

std::string to_header(const member_claim& claim);
/// Parses the value of `claim_header`. Returns nothing for an empty or malformed header.
std::optional<member_claim> parse_claim(const std::string& header);

}  // namespace muster::node
