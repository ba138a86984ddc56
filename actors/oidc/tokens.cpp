#include "actors/oidc/tokens.hpp"

#include "actors/node/secrets.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/config_key.hpp"
#include "schemas/net/address.hpp"

#include <openssl/pem.h>

#include <algorithm>
#include <jansson.h>
#include <memory>

extern "C" {
#include <jose/b64.h>
#include <jose/jws.h>
#include <jose/openssl.h>
}

namespace muster::oidc {

namespace {

constexpr double clock_skew_seconds = 60;
constexpr std::size_t user_name_bytes_max = 255;

struct release_json {
  void operator()(json_t* value) const { json_decref(value); }
};
using owned_json = std::unique_ptr<json_t, release_json>;

owned_json decode_part(const std::string& part) {
  const owned_json encoded(json_stringn(part.data(), part.size()));
  return owned_json(encoded ? jose_b64_dec_load(encoded.get()) : nullptr);
}

std::string string_of(const json_t* value) {
  return json_is_string(value) ? json_string_value(value) : "";
}
std::string field_of(const json_t* object, const char* name) {
  return string_of(json_object_get(object, name));
}

/// Returns the items of an array, or a single string as one item.
std::vector<std::string> strings_of(const json_t* value) {
  if (json_is_string(value)) return {string_of(value)};
  std::vector<std::string> all(json_array_size(value));
  for (std::size_t i = 0; i < all.size(); ++i) all[i] = string_of(json_array_get(value, i));
  return all;
}

/// Finds a claim by its name, or by a path such as "realm_access.roles".
const json_t* claim_at(const json_t* claims, std::string path) {
  for (auto dot = path.find('.'); dot != path.npos && !json_object_get(claims, path.c_str());
       dot = path.find('.')) {
    claims = json_object_get(claims, path.substr(0, dot).c_str());
    path.erase(0, dot + 1);
  }
  return json_object_get(claims, path.c_str());
}

failure invalid_token(const std::string& reason) {
  return fail(errc::forbidden, "the token " + reason);
}

struct parsed_token {
  owned_json header;
  owned_json claims;
  owned_json signed_parts;
};

/// Splits a token, without verifying it.
result<parsed_token> parse_token(const std::string& token) {
  if (token.empty()) return invalid_token("is missing");
  const auto first = token.find('.');
  const auto last = token.rfind('.');
  if (std::ranges::count(token, '.') != 2)
    return invalid_token("is not a JWT; configure the provider to issue JWT access tokens");
  const auto encoded_header = token.substr(0, first);
  const auto payload = token.substr(first + 1, last - first - 1);
  auto header = decode_part(encoded_header);
  auto claims = decode_part(payload);
  owned_json signed_parts(json_pack("{s:s,s:s,s:s}", "protected", encoded_header.c_str(), "payload",
                                    payload.c_str(), "signature", token.substr(last + 1).c_str()));
  if (!header || !claims || !signed_parts || json_object_get(header.get(), "crit"))
    return invalid_token("is malformed");
  if (!values::is_one_of(
          field_of(header.get(), "alg"),
          {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"}))
    return invalid_token(
        "uses an unsupported algorithm; configure the provider to sign with RSA or ECDSA");
  return parsed_token{std::move(header), std::move(claims), std::move(signed_parts)};
}

bool has_signed(const std::string& key_json, const json_t* header, const json_t* signed_parts) {
  const owned_json key(json_loads(key_json.c_str(), 0, nullptr));
  const auto id = field_of(header, "kid");
  const auto* const type = field_of(header, "alg").starts_with("ES") ? "EC" : "RSA";
  return field_of(key.get(), "kty") == type && (id.empty() || id == field_of(key.get(), "kid")) &&
         jose_jws_ver(nullptr, signed_parts, nullptr, key.get(), false);
}

status check_claims(const json_t* claims, const settings& with, std::uint64_t now_ms) {
  if (field_of(claims, "iss") != with.issuer)
    return invalid_token("has another issuer than oidc.issuer");
  const auto audiences = strings_of(json_object_get(claims, "aud"));
  if (!with.audience.empty() && std::ranges::count(audiences, with.audience) == 0)
    return invalid_token("has another audience than oidc.audience");
  if (with.audience.empty() && std::ranges::count(audiences, with.client_id) == 0 &&
      field_of(claims, "azp") != with.client_id && field_of(claims, "client_id") != with.client_id)
    return invalid_token(
        "has another audience than oidc.client.id; if the provider uses a separate audience, set "
        "oidc.audience");
  const auto now_s = static_cast<double>(now_ms) / 1000;
  if (json_number_value(json_object_get(claims, "exp")) <= now_s)
    return invalid_token("has expired");
  if (json_number_value(json_object_get(claims, "nbf")) > now_s + clock_skew_seconds)
    return invalid_token("is not valid yet; check the clocks of this member and of the provider");
  return ok();
}

bool is_allowed_from(const json_t* claims, const std::string& host) {
  const auto* const subnets = json_object_get(claims, "incus.allowed_subnets");
  const auto client = net::address::parse(host);
  return !subnets || std::ranges::any_of(strings_of(subnets), [&](const std::string& text) {
    const auto subnet = net::prefix::parse(text);
    return subnet && client && subnet->addresses().contains(*client);
  });
}

result<user> user_of(const json_t* claims, const settings& with) {
  auto claim = with.user_claim;
  if (claim.empty()) claim = field_of(claims, "email").empty() ? "sub" : "email";
  const auto* const is_verified = json_object_get(claims, "email_verified");
  if (claim == "email" && (json_is_false(is_verified) || string_of(is_verified) == "false"))
    return invalid_token(
        "has an unverified email address; verify the address at the provider, or set oidc.claim");
  const auto name = string_of(claim_at(claims, claim));
  if (name.empty() || name.size() > user_name_bytes_max || !text_rules::is_line(name) ||
      name.starts_with(' ') || name.ends_with(' '))
    return invalid_token("has no valid user name in the claim " + in_quotes(claim));
  const auto* const groups = claim_at(claims, with.groups_claim);
  const std::unique_ptr<char, decltype(&::free)> all(json_dumps(claims, JSON_COMPACT), &::free);
  return user{name, json_is_string(groups) ? units::list(string_of(groups)) : strings_of(groups),
              all ? all.get() : ""};
}

}  // namespace

settings settings::from(const string_map& config) {
  std::string scopes;
  for (const auto& scope : units::words(value_in(config, "oidc.scopes")))
    scopes += (scopes.empty() ? "" : ",") + scope;
  const auto groups = value_in(config, "oidc.groups.claim");
  return {
      value_in(config, "oidc.issuer"),   value_in(config, "oidc.client.id"),
      value_in(config, "oidc.audience"), scopes.empty() ? "openid,offline_access,email" : scopes,
      value_in(config, "oidc.claim"),    groups.empty() ? "groups" : groups};
}

result<user> verify_token(const std::string& token, const settings& with,
                          const std::vector<std::string>& keys, std::uint64_t now_ms,
                          const std::string& client_host) {
  const auto parsed = parse_token(token);
  MUSTER_TRY(parsed);
  MUSTER_TRY(check_claims(parsed->claims.get(), with, now_ms));
  if (std::ranges::none_of(keys, [&](const std::string& key) {
        return has_signed(key, parsed->header.get(), parsed->signed_parts.get());
      }))
    return fail(errc::not_found, "the token has no valid signature by a known key of the provider");
  if (!is_allowed_from(parsed->claims.get(), client_host))
    return invalid_token("does not allow this client's address in incus.allowed_subnets");
  return user_of(parsed->claims.get(), with);
}

std::string base64url(std::string_view bytes) {
  auto text = node::base64(bytes);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  return text;
}

std::optional<std::string> verify_certificate_token(
    const std::string& token, std::uint64_t now_ms,
    const std::function<std::string(const std::string&)>& certificate_of) {
  const auto parsed = parse_token(token);
  if (!parsed) return std::nullopt;
  const auto* const claims = parsed->claims.get();
  const auto now_s = static_cast<double>(now_ms) / 1000;
  if (!field_of(claims, "iss").empty() ||
      json_number_value(json_object_get(claims, "exp")) <= now_s ||
      json_number_value(json_object_get(claims, "nbf")) > now_s + clock_skew_seconds)
    return std::nullopt;
  auto fingerprint = field_of(claims, "sub");
  const auto pem = certificate_of(fingerprint);
  if (pem.empty()) return std::nullopt;
  const std::unique_ptr<BIO, int (*)(BIO*)> text(BIO_new_mem_buf(pem.c_str(), -1), BIO_free);
  const std::unique_ptr<X509, void (*)(X509*)> certificate(
      PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr), X509_free);
  auto* const public_key = certificate ? X509_get0_pubkey(certificate.get()) : nullptr;
  const owned_json key(public_key ? jose_openssl_jwk_from_EVP_PKEY(nullptr, public_key) : nullptr);
  const auto* const type = field_of(parsed->header.get(), "alg").starts_with("ES") ? "EC" : "RSA";
  if (field_of(key.get(), "kty") != type ||
      !jose_jws_ver(nullptr, parsed->signed_parts.get(), nullptr, key.get(), false))
    return std::nullopt;
  return fingerprint;
}

}  // namespace muster::oidc
