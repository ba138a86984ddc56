#include "actors/oidc/provider.hpp"

#include "actors/link/web/web_client.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/waits.hpp"

namespace muster::oidc {

namespace {

constexpr const char* form_type = "application/x-www-form-urlencoded";
constexpr std::size_t keys_max = 32;

/// Limits how many HTTP workers a slow provider can occupy.
class waiting_slot {
public:
  explicit waiting_slot(std::atomic<int>& count) : count_(count), is_granted_(++count <= slots) {}
  ~waiting_slot() { --count_; }
  waiting_slot(const waiting_slot&) = delete;
  waiting_slot& operator=(const waiting_slot&) = delete;
  explicit operator bool() const { return is_granted_; }
  static failure refusal() {
    return fail(errc::busy, "too many requests are waiting for the OIDC provider");
  }

private:
  static constexpr int slots = 32;
  std::atomic<int>& count_;
  bool is_granted_;
};

web::client_options options_of(const node::local_member& server) {
  auto with = web::client_options::from(reconcile::cluster_config(*server.local_view()));
  with.timeout = std::chrono::seconds(4);
  return with;
}

result<json_object> fetch_document(const std::string& address, const web::client_options& with) {
  const auto reply = web::get(address, with);
  if (!reply) return fail(errc::unavailable, address + ": " + reply.error().detail);
  if (!reply->is_success())
    return fail(errc::unavailable, address + ": HTTP status " + std::to_string(reply->status));
  auto document = json_object::parse(reply->body);
  return document ? document : fail(errc::unavailable, address + ": the response is not JSON");
}

result<oidc_provider> discover(const std::string& issuer, const web::client_options& with) {
  const auto about = fetch_document(
      issuer + (issuer.ends_with('/') ? "" : "/") + ".well-known/openid-configuration", with);
  MUSTER_TRY(about);
  for (const std::string field :
       {"issuer", "authorization_endpoint", "token_endpoint", "revocation_endpoint", "jwks_uri"})
    if (const auto value = about->text(field);
        (!value.empty() || field != "revocation_endpoint") &&
        !web::url::parse(value).value_or(web::url{}).is_confidential())
      return fail(errc::unavailable, "the provider's " + field + " is not an HTTPS URL");
  if (about->text("issuer") != issuer)
    return fail(errc::unavailable,
                "the provider names the issuer " + in_quotes(about->text("issuer")));
  const auto key_set = fetch_document(about->text("jwks_uri"), with);
  MUSTER_TRY(key_set);
  oidc_provider found{{},
                      issuer,
                      about->text("authorization_endpoint"),
                      about->text("token_endpoint"),
                      about->text("revocation_endpoint")};
  for (const auto& key : key_set->objects("keys").value_or(std::vector<json_object>{}))
    if (key.text("use", "sig") == "sig") found.keys.push_back(key.json());
  std::ranges::sort(found.keys);
  if (found.keys.empty() || found.keys.size() > keys_max)
    return fail(errc::unavailable, "the provider publishes " + std::to_string(found.keys.size()) +
                                       " signing keys, but muster needs 1 to " +
                                       std::to_string(keys_max));
  return found;
}

}  // namespace

settings provider::current_settings() const {
  return settings::from(reconcile::cluster_config(*server_.local_view()));
}

oidc_provider provider::metadata(const std::string& issuer) const {
  auto known = server_.local_view()->only<oidc_provider>().value_or(oidc_provider{});
  if (const auto own = fetched_.load(); own && own->head == known.head) known = *own;
  return known.issuer == issuer ? known : oidc_provider{};
}

status provider::fetch_and_store() {
  const auto stored = server_.local_view()->only<oidc_provider>().value_or(oidc_provider{});
  auto found = discover(current_settings().issuer, options_of(server_));
  MUSTER_TRY(found);
  found->head = stored.head;
  fetched_.publish(*found);
  if (*found != stored)
    ignore_error(reconcile::commit(server_, store_progress{*found}),
                 "this member uses its own copy, and the next leader fetches the keys again");
  return ok();
}

status provider::reload() {
  const auto called = clock::now();
  const waiting_slot slot(waiting_requests_);
  if (!slot) return waiting_slot::refusal();
  const storage::resource_lock one_fetch(storage::lock_kind::oidc_keys, server_.data_dir(),
                                         std::chrono::seconds(10));
  if (!one_fetch) return waiting_slot::refusal();
  if (fetch_began_ < called) {
    storage::pause(fetch_began_ + std::chrono::seconds(1) - clock::now(),
                   "the rate limit of the OIDC provider");
    fetch_began_ = clock::now();
    fetch_outcome_ = fetch_and_store();
  }
  return fetch_outcome_;
}

result<token_pair> provider::request_tokens(string_map fields) {
  const waiting_slot slot(waiting_requests_);
  if (!slot) return waiting_slot::refusal();
  const auto with = current_settings();
  fields["client_id"] = with.client_id;
  const auto reply = web::post(metadata(with.issuer).token_endpoint, form_type,
                               web::encode_form(fields), options_of(server_));
  if (!reply)
    return fail(errc::unavailable, "the provider is unreachable: " + reply.error().detail);
  const auto body = json_object::parse(reply->body);
  if (reply->is_success() && body)
    return token_pair{body->text("access_token"), body->text("refresh_token")};
  const bool is_refusal = reply->status >= 400 && reply->status <= 403;
  return fail(is_refusal ? errc::forbidden : errc::unavailable,
              "the provider answered with HTTP status " + std::to_string(reply->status) +
                  (body ? " " + in_quotes(body->text("error")) : ""));
}

status provider::revoke(const std::string& refresh_token) {
  const auto with = current_settings();
  const auto address = metadata(with.issuer).revocation_endpoint;
  if (address.empty()) return ok();
  const waiting_slot slot(waiting_requests_);
  if (!slot) return waiting_slot::refusal();
  const auto reply =
      web::post(address, form_type,
                web::encode_form({{"client_id", with.client_id}, {"token", refresh_token}}),
                options_of(server_));
  MUSTER_TRY(reply);
  return reply->is_success()
             ? ok()
             : fail(errc::unavailable, "HTTP status " + std::to_string(reply->status));
}

std::chrono::milliseconds provider::reconcile() {
  constexpr std::chrono::seconds poll_interval(2);
  if (!reconcile::leads(server_)) {
    next_check_ = {};
    return poll_interval;
  }
  const auto with = current_settings();
  if (with == checked_settings_ && clock::now() < next_check_) return poll_interval;
  auto outcome = with.is_enabled() ? reload() : ok();
  if (!outcome)
    outcome =
        fail(errc::unavailable, "Failed to load the provider's keys: " + outcome.error().detail +
                                    ". Check oidc.issuer and the provider");
  if (with.issuer.empty() != with.client_id.empty())
    outcome =
        fail(errc::bad_request, "Single sign-on is off: set both oidc.issuer and oidc.client.id");
  reconcile::track_warning(server_, warning_type::oidc_unavailable, outcome);
  checked_settings_ = with;
  next_check_ = clock::now() + std::chrono::seconds(outcome ? 60 : 10);
  return poll_interval;
}

}  // namespace muster::oidc
