#pragma once
#include "schemas/access_records.hpp"
#include "schemas/basic/result.hpp"

#include <functional>
#include <optional>

/// Verifies OIDC access tokens. Does no I/O.
namespace muster::oidc {

/// The `oidc.*` keys of the server.
struct settings {
  std::string issuer;
  std::string client_id;
  std::string audience;
  std::string scopes;  ///< separated by commas
  std::string user_claim;
  std::string groups_claim;

  static settings from(const string_map& config);
  [[nodiscard]] bool is_enabled() const { return !issuer.empty() && !client_id.empty(); }
  bool operator==(const settings&) const = default;
};

/// What a valid token says about its bearer.
struct user {
  std::string name;
  std::vector<std::string> groups{};
  std::string claims{};  ///< all claims of the token, as JSON
};

/// Checks the token's algorithm, signature, issuer, audience and lifetime.
/// @param client_host the client's IP address, for the claim `incus.allowed_subnets`
/// @errors errc::not_found if none of `keys` has signed an otherwise valid token; errc::forbidden
result<user> verify_token(const std::string& token, const settings& with,
                          const std::vector<std::string>& keys, std::uint64_t now_ms,
                          const std::string& client_host);

std::string base64url(std::string_view bytes);

/// Verifies a token that a client has signed with the key of its TLS certificate, and returns the
/// certificate's fingerprint.
/// @param certificate_of returns the PEM text of the trusted client certificate with a fingerprint,
/// or an empty string
std::optional<std::string> verify_certificate_token(
    const std::string& token, std::uint64_t now_ms,
    const std::function<std::string(const std::string&)>& certificate_of);

}  // namespace muster::oidc
