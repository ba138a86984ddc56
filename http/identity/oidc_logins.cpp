#include "http/identity/oidc_logins.hpp"

#include "actors/link/tls/tls_stream.hpp"
#include "actors/link/web/web_client.hpp"
#include "actors/node/secrets.hpp"
#include "http/message/envelope.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/threads/resource_lock.hpp"

namespace muster::http {

namespace {

constexpr const char* access_cookie = "__Host-muster-access";
constexpr const char* refresh_cookie = "__Host-muster-refresh";
constexpr const char* login_cookie = "__Host-muster-login";
constexpr std::size_t cookie_bytes_max = 4000;  ///< browsers drop larger cookies
constexpr std::chrono::days session_lifetime(30);

std::string cookie_value(const request& r, const std::string& name) {
  const auto all = "; " + r.header("cookie");
  const auto at = all.find("; " + name + "=");
  if (at == all.npos) return {};
  const auto begin = all.find('=', at) + 1;
  return all.substr(begin, all.find(';', begin) - begin);
}

/// An empty value deletes the cookie. Only the login cookie accompanies the provider's redirect.
std::string cookie_header(const std::string& name, const std::string& value,
                          std::chrono::seconds lifetime = session_lifetime) {
  return name + "=" + value +
         "; Path=/; Secure; HttpOnly; SameSite=" + (name == login_cookie ? "Lax" : "Strict") +
         "; Max-Age=" + std::to_string(value.empty() ? 0 : lifetime.count());
}

response redirect_browser(const std::string& to, std::vector<std::string> cookies) {
  response answer;
  answer.status = 302;
  answer.headers = {{"Location", to}, {"Cache-Control", "no-store"}};
  answer.cookies = std::move(cookies);
  return answer;
}

response login_failed(const failure& why) {
  response answer;
  answer.status = status_of(why.code);
  answer.content_type = "text/plain; charset=utf-8";
  answer.headers["X-Content-Type-Options"] = "nosniff";
  answer.body = "Login failed: " + why.detail + ". Open /ui/ to try again.\n";
  return answer;
}

std::string callback_url(const request& r) {
  return "https://" + r.header("host") + "/oidc/callback";
}

}  // namespace

/// The key depends on the issuer, so that a new provider never receives the tokens of the old
/// provider.
std::string oidc_logins::sealed(const char* cookie, const std::string& value) const {
  return value.empty()
             ? value
             : node::seal(value, cookie_key_() + cookie + provider_.current_settings().issuer);
}

std::string oidc_logins::unsealed(const request& r, const char* cookie) const {
  const auto value = node::unseal(cookie_value(r, cookie),
                                  cookie_key_() + cookie + provider_.current_settings().issuer);
  return value ? *value : "";
}

std::vector<std::string> oidc_logins::session_cookies(const oidc::token_pair& tokens) const {
  return {cookie_header(access_cookie, tokens.access),
          cookie_header(refresh_cookie, sealed(refresh_cookie, tokens.refresh))};
}

result<oidc::user> oidc_logins::verify(const request& r, const std::string& token) const {
  const auto with = provider_.current_settings();
  return oidc::verify_token(token, with, provider_.metadata(with.issuer).keys, wall_ms(),
                            tls::split_address(r.peer.address).first);
}

std::optional<login> oidc_logins::identify(const request& r) const {
  constexpr std::string_view scheme = "bearer ";
  if (r.peer.is_unix) return std::nullopt;
  const auto header = r.header("authorization");
  const bool is_bearer =
      (text_rules::lower(header.substr(0, scheme.size())) + " ").starts_with(scheme);
  const auto token = is_bearer ? header.substr(std::min(header.size(), scheme.size()))
                               : cookie_value(r, access_cookie);
  if ((!is_bearer && token.empty()) || !provider_.current_settings().is_enabled())
    return std::nullopt;
  login found{verify(r, token), is_bearer};
  found.needs_provider = !found.user && r.path.starts_with("/1.0") &&
                         (found.user.error().code == errc::not_found ||
                          (!is_bearer && !unsealed(r, refresh_cookie).empty()));
  return found;
}

result<oidc::token_pair> oidc_logins::refresh(const request& r) {
  const auto token = unsealed(r, refresh_cookie);
  const auto key = sha256_hex(token + cookie_value(r, access_cookie));
  const storage::resource_lock one_refresh(storage::lock_kind::oidc_refresh, key,
                                           std::chrono::seconds(5));
  if (!one_refresh) return fail(errc::busy, "the provider is slow");
  if (auto earlier = refreshed_.find(key)) return *std::move(earlier);
  auto tokens =
      provider_.request_tokens({{"grant_type", "refresh_token"}, {"refresh_token", token}});
  if (tokens && tokens->refresh.empty()) tokens->refresh = token;
  if (tokens) refreshed_.put(key, *tokens);
  return tokens;
}

result<std::vector<std::string>> oidc_logins::consult_provider(request& r) {
  const auto load_missing_key = [&] {
    const auto now = identify(r);
    return now && !now->user && now->user.error().code == errc::not_found ? provider_.reload()
                                                                          : ok();
  };
  MUSTER_TRY(load_missing_key());
  const auto now = identify(r);
  // The response to an upgrade cannot carry the new refresh token.
  if (!now || now->user || now->is_bearer || r.headers.contains("upgrade") ||
      unsealed(r, refresh_cookie).empty())
    return std::vector<std::string>{};
  const auto tokens = refresh(r);
  if (!tokens && tokens.error().code == errc::forbidden) return session_cookies({});
  MUSTER_TRY(tokens);
  r.headers["cookie"] = std::string(access_cookie) + "=" + tokens->access;
  ignore_error(load_missing_key(), "the browser needs the new tokens even if this request fails");
  return session_cookies(*tokens);
}

response oidc_logins::challenge(const std::string& reason) const {
  const auto with = provider_.current_settings();
  auto answer = error(401, "Failed to authenticate: " + reason);
  answer.headers.insert({{"WWW-Authenticate", "Bearer"},
                         {"X-Incus-OIDC-issuer", with.issuer},
                         {"X-Incus-OIDC-clientid", with.client_id},
                         {"X-Incus-OIDC-audience", with.audience},
                         {"X-Incus-OIDC-scopes", with.scopes}});
  return answer;
}

response oidc_logins::begin_login(const request& r) {
  auto with = provider_.current_settings();
  if (!with.is_enabled())
    return login_failed(fail(errc::not_found, "oidc.issuer and oidc.client.id are not set"));
  if (provider_.metadata(with.issuer).keys.empty())
    if (const auto loaded = provider_.reload(); !loaded) return login_failed(loaded.error());
  const auto state = node::random_hex(16);
  const auto verifier = node::random_hex(32);
  const auto expires_s = wall_ms() / 1000 + login_timeout.count();
  const auto address = provider_.metadata(with.issuer).authorization_endpoint;
  std::ranges::replace(with.scopes, ',', ' ');
  // Some providers demand a nonce. It only appears in the ID token, which muster does not use.
  const auto query = web::encode_form({{"response_type", "code"},
                                       {"client_id", with.client_id},
                                       {"redirect_uri", callback_url(r)},
                                       {"scope", with.scopes},
                                       {"audience", with.audience},
                                       {"state", state},
                                       {"nonce", node::random_hex(16)},
                                       {"code_challenge", oidc::base64url(sha256(verifier))},
                                       {"code_challenge_method", "S256"}});
  return redirect_browser(
      address + (address.find('?') == address.npos ? "?" : "&") + query,
      {cookie_header(login_cookie,
                     sealed(login_cookie, state + "," + verifier + "," + std::to_string(expires_s)),
                     login_timeout)});
}

result<oidc::token_pair> oidc_logins::redeem_code(const request& r) {
  const auto begun = units::list(unsealed(r, login_cookie));
  if (begun.size() != 3 || begun[0] != r.parameter("state") ||
      units::number(begun[2]).value_or(0) < wall_ms() / 1000 || used_states_.get(begun[0]))
    return fail(
        errc::forbidden,
        "the state of this login has expired, was already used, or belongs to another browser");
  if (r.query.contains("error"))
    return fail(errc::forbidden, "the provider answered " + in_quotes(r.parameter("error")));
  auto tokens = provider_.request_tokens({{"grant_type", "authorization_code"},
                                          {"code", r.parameter("code")},
                                          {"redirect_uri", callback_url(r)},
                                          {"code_verifier", begun[1]}});
  if (tokens) used_states_.put(begun[0], true);
  return tokens;
}

response oidc_logins::finish_login(const request& r) {
  const auto tokens = redeem_code(r);
  if (!tokens) return login_failed(tokens.error());
  auto user = verify(r, tokens->access);
  if (!user && user.error().code == errc::not_found && provider_.reload())
    user = verify(r, tokens->access);
  if (!user) return login_failed(fail(errc::forbidden, user.error().detail));
  auto cookies = session_cookies(*tokens);
  if (std::ranges::any_of(cookies,
                          [](const std::string& one) { return one.size() > cookie_bytes_max; }))
    return login_failed(
        fail(errc::too_large,
             "a token is too large for a cookie; configure the provider to include fewer groups"));
  cookies.push_back(cookie_header(login_cookie, ""));
  return redirect_browser("/ui/", std::move(cookies));
}

response oidc_logins::log_out(const request& r) {
  if (const auto token = unsealed(r, refresh_cookie); !token.empty())
    if (const auto revoked = provider_.revoke(token); !revoked)
      log_line(log_part::http, log_level::info,
               "The OIDC provider has not revoked a refresh token: " + revoked.error().detail);
  return redirect_browser("/ui/", session_cookies({}));
}

}  // namespace muster::http
