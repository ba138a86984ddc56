#pragma once
#include "actors/node/local_member.hpp"
#include "actors/oidc/tokens.hpp"
#include "storage/threads/published.hpp"

#include <atomic>

namespace muster::oidc {

struct token_pair {
  std::string access;
  std::string refresh;  ///< empty if the provider has issued none
};

/// This member's client of the OIDC provider. The provider's keys are kept in the cluster state, so
/// that every member can verify tokens while the provider is unreachable. Thread-safe.
class provider {
public:
  explicit provider(node::local_member& server) : server_(server) {}

  [[nodiscard]] settings current_settings() const;
  /// Returns the newest known metadata of the issuer, or an empty record. Does not block.
  [[nodiscard]] oidc_provider metadata(const std::string& issuer) const;
  /// Fetches the metadata and the keys. Untrusted clients can cause this call, so concurrent calls
  /// share one fetch, and fetches are a second apart.
  status reload();
  /// Sends a request to the token endpoint.
  /// @errors errc::forbidden if the provider refuses; errc::unavailable
  result<token_pair> request_tokens(string_map fields);
  /// Revokes a refresh token, if the provider offers that.
  status revoke(const std::string& refresh_token);

  /// On the leader, reloads the keys regularly and maintains the provider's warning. Returns the
  /// delay until the next call. For one thread only.
  std::chrono::milliseconds reconcile();

private:
  using clock = std::chrono::steady_clock;
  status fetch_and_store();

  node::local_member& server_;
  /// The result of this member's last fetch, which counts until the stored record changes.
  storage::published<const oidc_provider> fetched_;
  std::atomic<int> waiting_requests_ = 0;
  // Guarded by the lock in `reload`.
  clock::time_point fetch_began_;
  status fetch_outcome_ = ok();
  // For `reconcile`.
  settings checked_settings_;
  clock::time_point next_check_;
};

}  // namespace muster::oidc
