#include "http/resources/cluster/join_admission.hpp"

#include "actors/node/node.hpp"
#include "actors/state/cluster/outdated.hpp"
#include "actors/state/spreads/spreads.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "http/config/join_values.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::http {

namespace {

struct checked_join {
  codec::join_request asked;  ///< without the unused values
  std::string secret_hash;
  std::string unused{};
  std::string requirements = "{}";
};

/// Reads no record for the caller before the token has been accepted.
result<checked_join> read_and_check_join(node::node& server, const request& r, bool is_witness) {
  auto asked = codec::decode_join_request(r.body);
  if (!asked) return fail(errc::bad_request, "the join request is malformed");
  auto hash = server.authenticate_joiner(*asked, r.peer.fingerprint);
  MUSTER_TRY(hash);
  checked_join join{*std::move(asked), *std::move(hash)};
  if (is_witness) return join;  // the state machine refuses all values of a witness
  if (join.asked.member_config.size() > limits::member_keys_max)
    return fail(errc::bad_request, "member_config has too many keys");
  const auto now = server.read(node::freshness::strict);
  MUSTER_TRY(now);
  const auto& s = *now->state;
  auto values = sort_join_values(s, join.asked.member_config);
  join.asked.member_config = values.used;
  join.unused = std::move(values.unused);
  const auto tokens = s.all<token>();
  const auto ticket = std::ranges::find(tokens, join.secret_hash, &token::secret_hash);
  // Without a token, the state machine accepts only the repetition of a committed join.
  if (ticket == tokens.end()) return join;
  if (state::is_over(*ticket, wall_ms())) return fail(errc::forbidden, "Token has expired");
  MUSTER_TRY(check_join_values(s, values.used));
  if (ticket->replaces && supports(s, feature::member_replacement))
    values.used = state::with_inherited_keys(s, ticket->replaces, std::move(values.used));
  if (auto complete = state::check_member_keys(s, values.used); !complete)
    return fail(complete.error().code,
                complete.error().detail +
                    (join.unused.empty() ? "" : ". These values have no effect: " + join.unused));
  join.requirements = join_requirements_json(s, values.used);
  return join;
}

}  // namespace

response check_join(api& a, const request& r) {
  auto join = read_and_check_join(a.server(), r, false);
  if (!join) return error(join.error());
  response out;
  out.body = std::move(join->requirements);
  return out;
}

response accept_join(api& a, const request& r, bool is_witness) {
  auto& server = a.server();
  const auto join = read_and_check_join(server, r, is_witness);
  if (!join) return error(join.error());
  const auto accepted = server.accept_join(join->asked, join->secret_hash, is_witness,
                                           r.peer.certificate, r.peer.fingerprint, r.peer.address);
  if (!accepted) return error(accepted.error());
  if (!join->unused.empty())
    if (const auto stored = warn_of_unused_values(server, accepted->member, join->unused); !stored)
      a.log("warning", stored.error().detail);  // the new member tries again
  response out;
  out.content_type = "application/octet-stream";
  out.body = std::string(codec::encode(*accepted).bytes());
  return out;
}

std::string unused_values_message(const std::string& unused) {
  return "The join has not used these member-specific values: " + unused;
}

status warn_of_unused_values(node::node& server, member_id joined, const std::string& unused) {
  if (state::is_raised(*server.local_view(), warning_type::join_values_unused, joined, {}))
    return ok();
  const auto message = unused_values_message(unused);
  const auto stored = server.write(
      raise_warning{warning_type::join_values_unused, joined, {}, message, severity::moderate}, {},
      "join", clock::now() + limits::write_deadline);
  if (stored) return ok();
  return fail(stored.error().code,
              "Failed to store the warning \"" + message + "\": " + stored.error().detail);
}

}  // namespace muster::http
