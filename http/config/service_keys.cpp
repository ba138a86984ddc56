#include "http/config/service_keys.hpp"

#include "actors/acme/acme_settings.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "actors/notifications/logging_target.hpp"
#include "actors/state/commands/notifications.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"

namespace muster::http {

namespace {

namespace service_rows {

namespace values = muster::values;
using namespace key_columns;

bool is_short_line(std::string_view v) { return v.size() <= 2048 && text_rules::is_line(v); }
bool is_word(std::string_view v) { return is_short_line(v) && !v.empty() && v.find(' ') == v.npos; }
bool is_domain(std::string_view v) {
  return !net::address::parse(v) && !v.ends_with('.') &&
         net::dns_name::parse(v.substr(v.starts_with("*.") ? 2 : 0));
}
bool is_event_type(std::string_view v) {
  return values::is_one_of(v, {"lifecycle", "logging", "network-acl", "warning"});
}
web::url url_in(std::string_view v) {
  return is_short_line(v) ? web::url::parse(std::string(v)).value_or(web::url{}) : web::url{};
}

bool is_https_url(std::string_view v) {
  return url_in(v).is_confidential() && !url_in(v).has_credentials;
}
bool is_http_url(std::string_view v) { return url_in(v).is_http(); }
bool is_acme_challenge(std::string_view v) { return values::is_one_of(v, {"HTTP-01", "DNS-01"}); }
bool is_variable_lines(std::string_view v) {
  const auto variables = acme::parse_environment(v);
  return variables && !variables->empty();
}
bool is_level_name(std::string_view v) { return notifications::parse_level(v).has_value(); }
bool is_pem_certificate(std::string_view v) { return tls::fingerprint_of(v).ok(); }
bool is_facility_name(std::string_view v) { return notifications::parse_facility(v).has_value(); }
bool is_target_type_name(std::string_view v) {
  return std::ranges::count(notifications::target_type_names, v) != 0;
}
bool is_format_name(std::string_view v) {
  return std::ranges::count(notifications::webhook_format_names, v) != 0;
}
bool is_attempt_count(std::string_view v) { return units::number(v, 100).has_value(); }
bool is_heartbeat_seconds(std::string_view v) { return units::number(v, 86'400).value_or(0) != 0; }

bool is_listen_port(std::string_view v) {
  const auto [host, port] = tls::split_address(std::string(v));
  return v.ends_with(":" + port) && units::number(port, 65535).value_or(0) != 0 &&
         (host.empty() || net::address::parse(host));
}

template <bool (*is_item)(std::string_view)>
bool is_list_of(std::string_view v) {
  const auto items = units::words(v);
  return !items.empty() && items.size() <= 100 && std::ranges::all_of(items, is_item);
}

constexpr value_kind short_text{"string", is_short_line};
constexpr value_kind listen_port{"string", is_listen_port};
constexpr value_kind word_list{"string", is_list_of<is_word>};
constexpr value_kind domain_list{"string", is_list_of<is_domain>};
constexpr value_kind event_type_list{"string", is_list_of<is_event_type>};
constexpr value_kind mail_address{"string", notifications::is_mail_address};
constexpr value_kind mail_addresses{"string", is_list_of<notifications::is_mail_address>};
constexpr value_kind https_url{"string", is_https_url};
constexpr value_kind http_url{"string", is_http_url};
constexpr value_kind acme_challenge{"string", is_acme_challenge};
constexpr value_kind variable_lines{"string", is_variable_lines};
constexpr value_kind level_name{"string", is_level_name};
constexpr value_kind pem_certificate{"string", is_pem_certificate};
constexpr value_kind facility_name{"string", is_facility_name};
constexpr value_kind target_type_name{"string", is_target_type_name};
constexpr value_kind format_name{"string", is_format_name};
constexpr value_kind attempt_count{"integer", is_attempt_count};
constexpr value_kind heartbeat_seconds{"integer", is_heartbeat_seconds};

constexpr config_key all[] = {
    {"acme.agree_tos", values::flag, acts, harmless, denied,
     "Whether you accept the terms of the ACME service", "false"},
    {"acme.ca_url", https_url, acts, harmless, denied, "HTTPS URL of the ACME service's directory",
     acme::default_service},
    {"acme.challenge", acme_challenge, acts, harmless, denied, "HTTP-01 or DNS-01", "HTTP-01"},
    {"acme.domain", domain_list, acts, harmless, denied,
     "Up to 100 domain names of the certificate, separated by commas"},
    {"acme.eab.hmac", short_text, acts, secret, denied,
     "Key for external account binding, at most 2,048 bytes"},
    {"acme.eab.kid", short_text, acts, secret, denied,
     "Key identifier for external account binding, at most 2,048 bytes"},
    {"acme.email", mail_address, acts, harmless, denied, "Mail address of the ACME account"},
    {"acme.http.port", listen_port, acts, harmless, denied,
     "[ADDRESS]:PORT at which all members answer HTTP-01 challenges during an order", ":80"},
    {"acme.provider", values::plain, acts, harmless, denied,
     "Name of lego's DNS provider, for DNS-01"},
    {"acme.provider.environment", variable_lines, acts, secret, denied,
     "Environment of lego, with one NAME=VALUE on each line"},
    {"acme.provider.propagation_check", values::flag, acts, harmless, denied,
     "Whether lego waits until the authoritative name servers have the DNS-01 record", "true"},
    {"acme.provider.resolvers", word_list, acts, harmless, denied,
     "DNS resolvers for DNS-01, as HOST:PORT, separated by commas"},
    {"logging.NAME.lifecycle.projects", short_text, acts, harmless, denied,
     "Projects whose lifecycle events are sent, separated by commas; empty for all"},
    {"logging.NAME.lifecycle.types", word_list, acts, harmless, denied,
     "Prefixes of the lifecycle events that are sent, separated by commas; empty for all"},
    {"logging.NAME.logging.level", level_name, acts, harmless, denied,
     "Lowest level of the log lines that are sent: debug, info, warn or error", "info"},
    {"logging.NAME.target.address", short_text, acts, secret, denied,
     "URL of the target, at most 2,048 bytes"},
    {"logging.NAME.target.ca_cert", pem_certificate, acts, harmless, denied,
     "PEM certificate of the authority that has signed the target's certificate"},
    {"logging.NAME.target.facility", facility_name, acts, harmless, denied,
     "Syslog facility, such as daemon or local0", "daemon"},
    {"logging.NAME.target.format", format_name, acts, harmless, denied,
     "Body of a webhook's requests: event (also for Slack and Discord), mattermost or ntfy",
     "event"},
    {"logging.NAME.target.from", mail_address, acts, harmless, denied,
     "Sender of mails, as a bare address"},
    {"logging.NAME.target.instance", short_text, acts, harmless, denied,
     "Value of Loki's label instance; by default, the member's name"},
    {"logging.NAME.target.labels", word_list, acts, harmless, denied,
     "Fields that become labels in Loki, separated by commas"},
    {"logging.NAME.target.password", short_text, acts, secret, denied,
     "Password for the target, at most 2,048 bytes"},
    {"logging.NAME.target.retry", attempt_count, acts, harmless, denied,
     "Attempts, up to 100, before a log line or a rejected event is dropped", "3"},
    {"logging.NAME.target.to", mail_addresses, acts, harmless, denied,
     "Up to 100 recipients of mails, as bare addresses, separated by commas"},
    {"logging.NAME.target.type", target_type_name, acts, harmless, denied,
     "webhook, loki, syslog or mail"},
    {"logging.NAME.target.username", short_text, acts, secret, denied,
     "User name for the target, at most 2,048 bytes"},
    {"logging.NAME.types", event_type_list, acts, harmless, denied,
     "Any of lifecycle, logging, network-acl and warning, separated by commas; mail targets send "
     "only warning",
     "lifecycle,logging"},
    {"loki.api.ca_cert", pem_certificate, acts, harmless, denied,
     "Older form of logging.loki.target.ca_cert"},
    {"loki.api.url", http_url, acts, secret, denied, "Older form of logging.loki.target.address"},
    {"loki.auth.password", short_text, acts, secret, denied,
     "Older form of logging.loki.target.password"},
    {"loki.auth.username", short_text, acts, secret, denied,
     "Older form of logging.loki.target.username"},
    {"loki.instance", short_text, acts, harmless, denied,
     "Older form of logging.loki.target.instance"},
    {"loki.labels", word_list, acts, harmless, denied, "Older form of logging.loki.target.labels"},
    {"loki.loglevel", level_name, acts, harmless, denied,
     "Older form of logging.loki.logging.level"},
    {"loki.types", event_type_list, acts, harmless, denied, "Older form of logging.loki.types"},
    {"notify.heartbeat.interval", heartbeat_seconds, acts, harmless, denied,
     "Seconds between heartbeats, from 1 to 86400", "60"},
    {"notify.heartbeat.url", http_url, acts, secret, denied,
     "HTTP or HTTPS URL that the leader requests regularly while the cluster has a quorum"},
    {"oidc.audience", short_text, acts, harmless, denied,
     "Audience that tokens must have; by default, tokens must be issued for the client id"},
    {"oidc.claim", short_text, acts, harmless, denied,
     "Claim with the user's name; by default email, or sub for tokens without email"},
    {"oidc.client.id", short_text, acts, harmless, denied, "Client id at the OIDC provider"},
    {"oidc.groups.claim", short_text, acts, harmless, denied,
     "Claim with the user's groups; dots select a nested claim", "groups"},
    {"oidc.issuer", https_url, acts, harmless, denied,
     "HTTPS URL of the OIDC provider, exactly as in its tokens"},
    {"oidc.scopes", word_list, acts, harmless, denied,
     "Scopes that clients request, separated by commas", "openid,offline_access,email"},
};

}  // namespace service_rows

}  // namespace

std::span<const config_key> service_keys() { return service_rows::all; }

bool has_service_keys(const string_map& config) {
  return std::ranges::any_of(config, [](const auto& item) {
    return !item.second.empty() && find_key(service_keys(), item.first);
  });
}

status check_service_keys(const state_view& s, const string_map& changes, bool replaces_all) {
  if (!supports(s, feature::service_keys))
    return fail(
        errc::bad_request,
        "Cannot set oidc.*, acme.*, logging.* or notify.*: upgrade all cluster members first");
  const auto stored = s.only<server_config>().value_or(server_config{}).config;
  auto next = changes;
  if (!replaces_all) next.insert(stored.begin(), stored.end());
  std::erase_if(next, [](const auto& item) { return item.second.empty(); });
  const auto names = state::logging_target_names(next);
  if (names.size() > notifications::targets_max)
    return fail(errc::bad_request, "Cannot add a logging target: the limit is " +
                                       std::to_string(notifications::targets_max));
  for (const auto& name : names) {
    if (name.empty() || !muster::values::is_plain(name))
      return fail(errc::bad_request,
                  "Invalid name of a logging target: use 1 to 64 letters, digits and hyphens");
    if (const auto key = "logging." + name + ".target.format";
        next.contains(key) && !supports(s, feature::problem_records))
      return fail(errc::bad_request, "Cannot set " + key + ": upgrade all cluster members first");
    if (const auto target = notifications::parse_target(next, name);
        !target && target.error().code == errc::bad_request)
      return target.error();
  }
  if (value_in(next, "acme.domain") == value_in(stored, "acme.domain")) return ok();
  return acme::check_not_pinned(s, acme::settings::from(next));
}

}  // namespace muster::http
