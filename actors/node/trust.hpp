#pragma once
#include "actors/link/tls/tls_identity.hpp"
#include "actors/state/restrictions/grants.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/state_view.hpp"
#include "storage/threads/published.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace muster::node {

/// Whom a certificate makes its owner.
struct trusted {
  member_id member;                           ///< set: a member's own server certificate
  std::shared_ptr<const certificate> client;  ///< shared: it is looked at with every request
  // When a client's certificate is good; clocks don't decide on members.
  std::int64_t good_from_s = 0;
  std::int64_t good_until_s = 0;
  std::shared_ptr<const state::role_set> roles{};  ///< null if the client has no grant
};

/// Certificates by fingerprint, kept beside the state so that a handshake costs no look-up on disk.
class trust {
public:
  /// Reads all anew; gives the fingerprints that are trusted no more, or otherwise.
  std::vector<std::string> refresh(const state_view& state,
                                   const std::map<std::string, member_id>& first_peers) {
    std::map<std::string, trusted> next;
    for (const auto& [print, id] : first_peers) next[print] = {id, nullptr, 0, 0};
    for (auto& c : state.all<certificate>()) {
      const auto good = tls::validity_of(c.pem);
      const auto print = c.fingerprint;
      const auto roles = state::granted_roles(state, c.head.id);
      if (good)
        next[print] = {{},
                       std::make_shared<const certificate>(std::move(c)),
                       good->from_s,
                       good->until_s,
                       roles ? std::make_shared<const state::role_set>(*roles) : nullptr};
    }
    for (const auto& m : state.all<member>()) next[m.fingerprint] = {m.id(), nullptr, 0, 0};
    const auto now = std::make_shared<const by_fingerprint>(std::move(next));
    const auto before = all_.exchange(now);
    std::vector<std::string> gone;
    for (const auto& [print, who] : *before)
      if (const auto at = now->find(print); at == now->end() || has_less(who, at->second))
        gone.push_back(print);
    return gone;
  }
  [[nodiscard]] std::optional<trusted> find(const std::string& fingerprint) const {
    const auto all = all_.load();
    const auto at = all->find(fingerprint);
    if (at == all->end()) return std::nullopt;
    return at->second;
  }

  /// Clients whose time is over: what they have opened ends, too.
  [[nodiscard]] std::vector<std::string> expired(std::int64_t now_s) const {
    std::vector<std::string> all;
    const auto known = all_.load();
    for (const auto& [print, who] : *known)
      if (who.client && who.good_until_s < now_s) all.push_back(print);
    return all;
  }

private:
  /// Other rights than before: what was opened with the old ones ends.
  static bool has_less(const trusted& before, const trusted& now) {
    if (!before.client || !now.client) return false;
    if (before.roles && now.roles) return !now.roles->includes(*before.roles);
    if (now.roles) return now.roles->in_cluster != access_role::admin;
    if (before.roles) return now.client->restricted;
    return before.client->restricted != now.client->restricted ||
           before.client->projects != now.client->projects ||
           before.client->type != now.client->type;
  }

  using by_fingerprint = std::map<std::string, trusted>;
  storage::published<const by_fingerprint> all_{std::make_shared<by_fingerprint>()};
};

}  // namespace muster::node
