#pragma once
#include "actors/node/local_member.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/limits.hpp"

/// What the background tasks that talk to outside services have in common.
namespace muster::reconcile {

inline string_map cluster_config(const state_view& s) {
  return s.only<server_config>().value_or(server_config{}).config;
}

/// The caller's writes confirm the leadership, so this function does not ask the quorum.
inline bool leads(const node::local_member& server) {
  return server.self() && server.leader() == server.self();
}

inline status commit(node::local_member& server, command_body body) {
  const auto done = server.write(std::move(body), {}, "reconcile",
                                 std::chrono::steady_clock::now() + limits::write_deadline);
  return done ? ok() : done.error();
}

/// Raises a warning if `outcome` is a failure with a new message, and resolves the warning after a
/// success. If the write fails, the caller's next pass repeats it.
inline void track_warning(node::local_member& server, const char* type, const status& outcome,
                          const row_key& about = {}, member_id location = {}) {
  constexpr std::size_t compared_bytes = 200;  // the state machine shortens long messages
  std::optional<std::string> open;
  for (const auto& w : server.local_view()->referring<warning>(by_subject(about)))
    if (w.type == type && w.location == location && w.status != warning_status::resolved)
      open = w.message.substr(0, compared_bytes);
  if (outcome && open)
    ignore_error(commit(server, settle_warning{type, location, about}),
                 "the next call finds the warning still open");
  if (!outcome && open != outcome.error().detail.substr(0, compared_bytes))
    ignore_error(commit(server, raise_warning{type, location, about, outcome.error().detail,
                                              severity::moderate}),
                 "the next call finds the warning still missing");
}

}  // namespace muster::reconcile
