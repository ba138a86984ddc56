#pragma once
#include "actors/link/cutoff.hpp"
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
  /// The client's fingerprints before its latest renewals, under which requests may still run.
  std::vector<std::string> earlier_fingerprints{};
};

/// Certificates by fingerprint, kept beside the state so that a handshake costs no look-up on disk.
class trust {
public:
  /// Reads the trust store again. Returns the fingerprints whose connections must be closed, and
  /// when.
  std::map<std::string, link::cutoff> refresh(const state_view& state,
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
    std::map<std::string, link::cutoff> gone;
    const auto before = all_.load();
    for (const auto& [print, who] : *before) {
      auto at = next.find(print);
      const bool is_renewed = at == next.end() && who.client;
      if (is_renewed)
        at = std::ranges::find_if(next, [&id = who.client->head.id](const auto& other) {
          return other.second.client && other.second.client->head.id == id;
        });
      if (at == next.end() || has_less(who, at->second)) {
        gone[print] = link::cutoff::at_once;
        for (const auto& earlier : who.earlier_fingerprints) gone[earlier] = link::cutoff::at_once;
        continue;
      }
      auto& earlier = at->second.earlier_fingerprints = who.earlier_fingerprints;
      if (!is_renewed) continue;
      gone[print] = link::cutoff::after_request;
      std::erase(earlier, at->first);
      earlier.push_back(print);
      if (earlier.size() <= renewals_remembered) continue;
      gone[earlier.front()] = link::cutoff::at_once;
      earlier.erase(earlier.begin());
    }
    all_.exchange(std::make_shared<const by_fingerprint>(std::move(next)));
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
      if (who.client && who.good_until_s < now_s) {
        all.push_back(print);
        all.insert(all.end(), who.earlier_fingerprints.begin(), who.earlier_fingerprints.end());
      }
    return all;
  }

private:
  static constexpr std::size_t renewals_remembered = 4;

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
