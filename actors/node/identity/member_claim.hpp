#pragma once
#include "actors/node/identity/run_history.hpp"

#include <optional>

namespace muster::node {

/// The request header with a `member_claim`. Older builds send none.
inline constexpr const char* claim_header = "x-muster-claim";
/// The response header that marks a claim as permanently rejected. The body has the reason.
inline constexpr const char* excluded_header = "x-muster-excluded";

/// What a server says about itself when it asks for a link or announces its address. The
/// certificate alone does not tell a member from a copy of its disk.
struct member_claim {
  member_id member;
  std::uint64_t epoch = 0;  ///< `identity::epoch_random`
  std::string address;      ///< where the sender listens
  run_history history;      ///< its exclusion is sent without the reason
  member_id receiver;
  incarnation receiver_run;  ///< the receiver's last run in the sender's records
};

std::string to_header(const member_claim& claim);
/// Returns nothing for an empty or damaged header.
std::optional<member_claim> parse_claim(const std::string& header);

}  // namespace muster::node
