#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/state_view.hpp"

/// The `acme.*` keys of the server, and the schedule of renewals. Does no I/O.
namespace muster::acme {

inline constexpr const char* default_service = "https://acme-v02.api.letsencrypt.org/directory";

struct settings {
  std::vector<std::string> domains;  ///< empty: ACME is off
  std::string email;
  bool agrees_to_terms = false;
  std::string service;
  bool uses_dns = false;
  std::string http_address;
  std::string dns_provider;
  std::vector<std::string> resolvers;
  bool checks_propagation = true;
  std::vector<std::string> environment;  ///< NAME=VALUE
  std::string binding_id;
  std::string binding_key;
  std::string digest;  ///< changes with any of the keys

  static settings from(const string_map& config);
  /// Checks that the keys, which users may set one at a time, are enough for an order.
  [[nodiscard]] status check_complete() const;
  /// Returns the value of `acme_state::issued_for` for these settings.
  [[nodiscard]] std::string purpose() const;
};

/// Parses `acme.provider.environment`. Returns nothing if a line is not NAME=VALUE.
std::optional<std::vector<std::string>> parse_environment(std::string_view text);
/// Returns the names for which clients expect the cluster certificate: the members' addresses,
/// which tokens contain, and the certificate's first name, which the incus client asks for.
std::vector<std::string> pinned_names(const state_view& s);
/// Checks that no domain is one of the `pinned_names`.
status check_not_pinned(const state_view& s, const settings& with);

/// Returns whether the certificate is missing, is for other settings, or is in the last third of
/// its lifetime.
bool needs_certificate(const acme_state& state, const settings& with, std::uint64_t now_ms);
/// Returns whether enough time has passed since the last order, given the rate limits of public
/// services.
bool may_order(const acme_state& state, const settings& with, std::uint64_t now_ms);

}  // namespace muster::acme
