#pragma once
#include "actors/oidc/provider.hpp"
#include "http/message/message.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::http {

/// The outcome of checking the token in a request.
struct login {
  result<oidc::user> user;
  bool is_bearer = false;       ///< the token came in the Authorization header, not in a cookie
  bool needs_provider = false;  ///< `consult_provider` may make the request valid
};

/// Authenticates requests by OIDC tokens, and logs browsers in and out. A browser's session is in
/// its cookies, so every member accepts the session. Thread-safe.
class oidc_logins {
public:
  /// @param cookie_key returns a secret that all members share
  oidc_logins(node::local_member& server, std::function<std::string()> cookie_key)
      : provider_(server), cookie_key_(std::move(cookie_key)) {}

  oidc::provider& provider() { return provider_; }

  /// Returns nothing if the request has no token, or OIDC is off. Does not block.
  [[nodiscard]] std::optional<login> identify(const request& r) const;
  /// Loads unknown keys, and renews a browser's expired token in `r`. Returns the cookies for the
  /// response. Blocks.
  result<std::vector<std::string>> consult_provider(request& r);
  /// Returns the response that makes the incus client refresh its token or log in.
  [[nodiscard]] response challenge(const std::string& reason) const;

  response begin_login(const request& r);
  response finish_login(const request& r);
  response log_out(const request& r);

private:
  [[nodiscard]] result<oidc::user> verify(const request& r, const std::string& token) const;
  [[nodiscard]] std::string sealed(const char* cookie, const std::string& value) const;
  [[nodiscard]] std::string unsealed(const request& r, const char* cookie) const;
  [[nodiscard]] std::vector<std::string> session_cookies(const oidc::token_pair& tokens) const;
  result<oidc::token_pair> refresh(const request& r);
  result<oidc::token_pair> redeem_code(const request& r);

  static constexpr std::chrono::seconds login_timeout{600};
  oidc::provider provider_;
  std::function<std::string()> cookie_key_;
  storage::shared_map<std::string, bool> used_states_{login_timeout};
  /// Parallel requests of a browser share one refresh, because a provider may end the session if a
  /// refresh token is used twice.
  storage::shared_map<std::string, oidc::token_pair> refreshed_{std::chrono::seconds(30)};
};

}  // namespace muster::http
