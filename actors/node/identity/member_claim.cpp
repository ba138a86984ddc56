#include "actors/node/identity/member_claim.hpp"

#include "schemas/basic/text_rules.hpp"

#include <sstream>

namespace muster::node {

namespace {

enum claimed_standing : std::uint8_t { admitted, excluded, ahead_of_leader };

int standing_of(const run_history& history) {
  if (history.exclusion == leader_set_back_reason) return ahead_of_leader;
  return history.exclusion.empty() ? admitted : excluded;
}

}  // namespace

std::string to_header(const member_claim& claim) {
  std::ostringstream text;
  text << claim.member.value << ' ' << claim.epoch << " @"
       << text_rules::percent_encode(claim.address) << ' ' << standing_of(claim.history) << ' '
       << claim.receiver.value << ' ' << claim.receiver_run.value;
  for (const auto run : claim.history.runs) text << ' ' << run.value;
  return text.str();
}

std::optional<member_claim> parse_claim(const std::string& header) {
  std::istringstream text(header);
  member_claim claim;
  std::string address;  // prefixed with "@" in the header, because the address may be empty
  int standing = admitted;
  text >> claim.member.value >> claim.epoch >> address >> standing >> claim.receiver.value >>
      claim.receiver_run.value;
  for (incarnation run; text >> run.value;) claim.history.runs.push_back(run);
  if (claim.history.runs.empty()) return std::nullopt;
  auto decoded = text_rules::percent_decode(address.substr(1), false);
  if (!decoded || !text_rules::is_line(*decoded)) return std::nullopt;
  claim.address = *std::move(decoded);
  if (standing != admitted)
    claim.history.exclusion = standing == ahead_of_leader ? leader_set_back_reason : "excluded";
  return claim;
}

}  // namespace muster::node
