#include "actors/acme/acme_settings.hpp"

#include "actors/link/tls/tls_stream.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/sha256.hpp"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <sstream>

namespace muster::acme {

namespace {

std::string first_dns_name(const std::string& pem) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(BIO_new_mem_buf(pem.c_str(), -1), BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> parsed(
      PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr), X509_free);
  if (!parsed) return {};
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(parsed.get(), NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i)
    if (const auto* name = sk_GENERAL_NAME_value(names.get(), i); name->type == GEN_DNS) {
      const auto* bytes = ASN1_STRING_get0_data(name->d.dNSName);
      return {bytes, bytes + ASN1_STRING_length(name->d.dNSName)};
    }
  return {};
}

}  // namespace

std::optional<std::vector<std::string>> parse_environment(std::string_view text) {
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  if (text.starts_with(byte_order_mark)) text.remove_prefix(byte_order_mark.size());
  std::vector<std::string> variables;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines >> std::ws, line);) {
    line.erase(line.find_last_not_of(" \t\r") + 1);
    if (line.starts_with('#')) continue;
    const auto end_of_name = std::ranges::find_if(
        line, [](unsigned char c) { return std::isalnum(c) == 0 && c != '_'; });
    if (end_of_name == line.begin() || end_of_name == line.end() || *end_of_name != '=')
      return std::nullopt;
    variables.push_back(line);
  }
  return variables;
}

settings settings::from(const string_map& config) {
  std::string all_values;
  const auto value = [&](const char* key, const char* by_default = "") {
    const auto text = value_in(config, key);
    all_values += text + '\0';
    return text.empty() ? by_default : text;
  };
  settings with;
  with.domains = units::words(text_rules::lower(value("acme.domain")));
  with.email = value("acme.email");
  with.agrees_to_terms = units::is_true(value("acme.agree_tos"));
  with.service = value("acme.ca_url", default_service);
  with.uses_dns = value("acme.challenge") == "DNS-01";
  with.http_address = value("acme.http.port", ":80");
  with.dns_provider = value("acme.provider");
  with.resolvers = units::words(value("acme.provider.resolvers"));
  with.checks_propagation = units::is_true(value("acme.provider.propagation_check", "true"));
  with.binding_id = value("acme.eab.kid");
  with.binding_key = value("acme.eab.hmac");
  with.environment =
      parse_environment(value("acme.provider.environment")).value_or(std::vector<std::string>{});
  if (const auto proxy = value("core.proxy_https"); !proxy.empty())
    with.environment.insert(
        with.environment.begin(),
        {"HTTPS_PROXY=" + proxy, "NO_PROXY=" + value("core.proxy_ignore_hosts")});
  with.digest = sha256_hex(all_values);
  return with;
}

status settings::check_complete() const {
  if (!agrees_to_terms)
    return fail(errc::bad_request, "set acme.agree_tos=true to accept the terms of the service");
  if (email.empty()) return fail(errc::bad_request, "set acme.email");
  if (uses_dns && dns_provider.empty())
    return fail(errc::bad_request, "set acme.provider for the DNS-01 challenge");
  if (binding_id.empty() != binding_key.empty())
    return fail(errc::bad_request, "set both acme.eab.kid and acme.eab.hmac");
  if (!uses_dns &&
      std::ranges::any_of(domains, [](const std::string& name) { return name.starts_with('*'); }))
    return fail(errc::bad_request, "set acme.challenge=DNS-01 for a wildcard domain");
  return ok();
}

std::string settings::purpose() const {
  auto text = service;
  for (const auto& name : domains) text += " " + name;
  return text;
}

std::vector<std::string> pinned_names(const state_view& s) {
  auto shown = s.only<cluster>().value_or(cluster{}).certificate;
  std::vector<std::string> names;
  for (const auto& m : s.all<member>()) {
    names.push_back(text_rules::lower(tls::split_address(m.address).first));
    if (shown.empty()) shown = m.certificate;  // a standalone server
  }
  names.push_back(text_rules::lower(first_dns_name(shown)));
  return names;
}

status check_not_pinned(const state_view& s, const settings& with) {
  if (with.domains.empty()) return ok();
  const auto taken = std::ranges::find_first_of(with.domains, pinned_names(s));
  if (taken == with.domains.end()) return ok();
  return fail(
      errc::bad_request,
      "Cannot use \"" + *taken +
          "\" in acme.domain: that name is a member's address or the first name of the cluster "
          "certificate, so clients expect the cluster certificate. Choose another DNS name");
}

bool needs_certificate(const acme_state& state, const settings& with, std::uint64_t now_ms) {
  if (state.issued_for != with.purpose()) return true;
  const auto valid = tls::validity_of(state.certificate);
  return !valid || static_cast<std::int64_t>(now_ms / 1000) >=
                       valid->until_s - (valid->until_s - valid->from_s) / 3;
}

bool may_order(const acme_state& state, const settings& with, std::uint64_t now_ms) {
  if (state.attempted_settings != with.digest || state.attempted_ms > now_ms) return true;
  // After a success, only a wrong clock makes the next order due at once.
  std::int64_t delay_s =
      state.failures == 0 ? 86'400 : 60 << std::min<std::uint64_t>(state.failures, 7);
  if (const auto valid = tls::validity_of(state.certificate))
    delay_s = std::min(delay_s, (valid->until_s - valid->from_s) / 12);
  return static_cast<std::int64_t>((now_ms - state.attempted_ms) / 1000) >= delay_s;
}

}  // namespace muster::acme
