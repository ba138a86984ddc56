#include "actors/node/runtime.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/context.hpp"
#include "actors/workflows/repeated_query.hpp"
#include "storage/threads/waits.hpp"

namespace muster::workflows {

namespace {

/// The longest wait for the members' roles to become stable. Roles change one at a time, and each
/// change needs a catch-up and two Raft configuration changes.
constexpr auto stable_roles_timeout = std::chrono::seconds(15);

/// Longer than the first retries of a connection take.
constexpr auto sessions_timeout = std::chrono::seconds(3);

/// Waits until this member has its sessions with the members that are not known to be offline. A
/// member without that session would refuse requests that need this member, even though it has
/// joined.
void wait_for_sessions(const context& ctx) {
  const auto has_sessions = [&ctx] {
    const auto now = ctx.server().now();
    if (!now) return true;
    const auto facts = (*now)->facts();
    return std::ranges::none_of((*now)->peers().health(), [&](const link::peer_health& peer) {
      const auto* known = facts->find(peer.id);
      return !peer.is_up && !peer.is_unlinked && known && !known->is_offline;
    });
  };
  ignore_error(
      storage::wait_until(clock::now() + sessions_timeout, "the sessions with other members",
                          storage::every(std::chrono::milliseconds(5)), has_sessions),
      "a member may have failed without being recorded as offline yet");
}

/// Sends the query to the leader, or calls `here` if this member leads, until that succeeds or the
/// deadline passes. The leader may change between attempts. Returns false if there is no leader.
template <class Request>
bool query_leader(const context& ctx, const Request& request, const std::function<bool()>& here,
                  clock::time_point deadline) {
  while (clock::now() < deadline) {
    const auto now = ctx.server().now();
    if (!now || !(*now)->has_leader()) return false;
    const auto leader = ctx.server().leader();
    if (leader == ctx.server().self()) {
      if (here()) break;
    } else if (const auto m = ctx.server().local_view()->row<member>({}, {leader.value})) {
      if (ctx.peers().call({{}, {}, deadline}, *m, request, {2 * member_query_timeout, true}))
        break;
    }
    storage::pause(member_query_retry_delay, "an answer of the leader");
  }
  return true;
}

}  // namespace

std::vector<member> context::others_online(const state_view& s) const {
  std::vector<member> others;
  const auto who = online();
  for (auto& m : s.all<member>())
    if (m.id() != server().self() && who.contains(m.id())) others.push_back(std::move(m));
  return others;
}

/// Waits until the other online members have applied the preceding writes; a read index taken after
/// a write covers that write. In a large cluster only the leader is asked, because it knows what
/// each member has applied.
void context::wait_until_replicated() const {
  const auto now = server().now();
  if (!now || !(*now)->facts()->is_large())
    return (void)query_until_answered(*this, calls::catch_up{});
  const auto deadline = clock::now() + limits::seen_deadline;
  // Catch up first, because another member may have submitted the write.
  ignore_error(server().wait_readable(),
               "the write has succeeded, and this wait only makes it visible sooner");
  const auto index = server().local_view()->applied();
  const bool has_leader = query_leader(
      *this, calls::await_applied{index}, [&] { return wait_until_applied(index); }, deadline);
  if (!has_leader) (void)query_until_answered(*this, calls::catch_up{});
}

bool context::wait_until_applied(log_index index) const {
  auto now = server().now();
  return now && (*now)->wait_until_applied(index, clock::now() + member_query_timeout);
}

void context::wait_for_stable_roles() const {
  const auto index = server().local_view()->applied();
  if (!query_leader(
          *this, calls::await_roles{index}, [&] { return wait_for_roles(index); },
          clock::now() + stable_roles_timeout))
    return;
  wait_for_sessions(*this);
  // Catch up, so that this member shows the new roles too.
  ignore_error(server().wait_readable(),
               "the roles have changed, and this wait only makes them visible sooner");
  wait_until_replicated();
}

bool context::wait_for_roles(log_index index) const {
  auto now = server().now();
  return now && (*now)->wait_for_roles(index, clock::now() + member_query_timeout);
}

}  // namespace muster::workflows
