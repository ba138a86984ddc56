#include "actors/notifications/logging_target.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/config_key.hpp"
#include "schemas/net/names.hpp"

#include <algorithm>

namespace muster::notifications {

namespace {

/// Returns whether a key below `logging.NAME.` has an effect on targets of this type.
bool applies_to(std::string_view key, target_type type) {
  if (key == "target.format") return type == target_type::webhook;
  if (key == "target.facility") return type == target_type::syslog;
  if (values::is_one_of(key, {"target.instance", "target.labels"}))
    return type == target_type::loki;
  if (values::is_one_of(key, {"target.from", "target.to"})) return type == target_type::mail;
  if (values::is_one_of(key, {"target.username", "target.password", "target.ca_cert"}))
    return type != target_type::syslog;
  return type != target_type::mail ||
         values::is_one_of(key, {"target.type", "target.address", "types"});
}

/// Returns the expected form of the address, or null if the address has that form.
const char* expected_address(const logging_target& target) {
  const auto where = web::url::parse(target.address).value_or(web::url{});
  if (target.type == target_type::syslog)
    return values::is_one_of(where.scheme, {"udp", "tcp"}) ? nullptr
                                                           : "udp://HOST:PORT or tcp://HOST:PORT";
  if (target.type == target_type::mail)
    return values::is_one_of(where.scheme, {"smtp", "smtps"}) && !where.has_credentials
               ? nullptr
               : "smtp://HOST:PORT or smtps://HOST:PORT";
  if (!target.client.ca_certificate.empty() && where.scheme != "https")
    return "an https:// URL, because the target has a CA certificate";
  return where.is_http() ? nullptr : "an http:// or https:// URL";
}

bool has_keys_below(const string_map& config, const std::string& prefix) {
  const auto at = config.lower_bound(prefix);
  return at != config.end() && at->first.starts_with(prefix);
}

/// Parses the `loki.*` keys, which are the older way to configure a target named "loki".
result<logging_target> parse_loki_keys(string_map config) {
  if (has_keys_below(config, "logging.loki."))
    return fail(errc::bad_request, "Set either loki.* or logging.loki.*");
  if (!config.contains("loki.api.url")) return fail(errc::not_found, "loki.api.url is not set");
  const string_map newer_names{
      {"api.ca_cert", "target.ca_cert"},    {"api.url", "target.address"},
      {"auth.password", "target.password"}, {"auth.username", "target.username"},
      {"instance", "target.instance"},      {"labels", "target.labels"},
      {"loglevel", "logging.level"},        {"types", "types"}};
  for (const auto& [older, newer] : newer_names)
    config["logging.loki." + newer] = value_in(config, "loki." + older);
  std::erase_if(config, [](const auto& item) { return item.first.starts_with("loki."); });
  config["logging.loki.target.type"] = "loki";
  return parse_target(config, "loki");
}

}  // namespace

bool logging_target::wants(std::string_view event_type) const {
  return std::ranges::count(event_types, event_type) != 0;
}

bool logging_target::wants(const event& lifecycle) const {
  return wants("lifecycle") &&
         (projects.empty() || lifecycle.project.empty() ||
          std::ranges::count(projects, lifecycle.project) != 0) &&
         (action_prefixes.empty() ||
          std::ranges::any_of(action_prefixes, [&](const std::string& prefix) {
            return lifecycle.action.starts_with(prefix);
          }));
}

result<logging_target> parse_target(const string_map& config, const std::string& name) {
  if (name == "loki" && has_keys_below(config, "loki.")) return parse_loki_keys(config);
  const auto prefix = "logging." + name + ".";
  const auto value = [&](const char* key, const char* by_default = "") {
    const auto text = value_in(config, prefix + key);
    return text.empty() ? by_default : text;
  };
  const auto missing = [&](const char* key) {
    return fail(errc::not_found, prefix + key + " is not set");
  };
  const auto type = named_in<target_type>(target_type_names, value("target.type"));
  if (!type) return missing("target.type");
  for (auto at = config.lower_bound(prefix); at != config.end() && at->first.starts_with(prefix);
       ++at)
    if (!applies_to(at->first.substr(prefix.size()), *type))
      return fail(errc::bad_request, at->first + " has no effect on a target of type " +
                                         value("target.type") + ": unset the key");
  const bool is_mail = type == target_type::mail;
  logging_target target;
  target.name = name;
  target.type = *type;
  target.format = named_in<webhook_format>(webhook_format_names, value("target.format"))
                      .value_or(webhook_format::event);
  const bool is_for_people = is_mail || target.format != webhook_format::event;
  target.address = value("target.address");
  target.client = web::client_options::from(config);
  target.client.username = value("target.username");
  target.client.password = value("target.password");
  target.client.ca_certificate = value("target.ca_cert");
  if (is_mail)
    target.client.timeout = std::chrono::seconds(30);  // mail servers delay their greeting
  if (const auto attempts = units::number(value("target.retry")).value_or(0); attempts != 0)
    target.attempts = attempts;
  target.event_types =
      units::words(value("types", is_for_people ? "warning" : "lifecycle,logging"));
  target.action_prefixes = units::words(value("lifecycle.types"));
  target.projects = units::words(value("lifecycle.projects"));
  target.least_level = parse_level(value("logging.level")).value_or(log_level::info);
  target.facility = parse_facility(value("target.facility", "daemon")).value_or(0);
  target.loki_instance = value("target.instance");
  target.loki_labels = units::words(value("target.labels"));
  target.sender = value("target.from");
  target.recipients = units::words(value("target.to"));
  if (is_for_people && target.event_types != std::vector<std::string>{"warning"})
    return fail(errc::bad_request,
                prefix + "types must be \"warning\" for a target of " +
                    (is_mail ? "type mail" : "the format " + value("target.format")));
  if (target.address.empty()) return missing("target.address");
  if (type == target_type::syslog && target.address.find("://") == std::string::npos)
    target.address.insert(0, "udp://");
  if (const auto* expected = expected_address(target))
    return fail(errc::bad_request, prefix + "target.address must be " + expected);
  if (target.client.username.empty() && !target.client.password.empty())
    return missing("target.username");
  if (is_mail && target.sender.empty()) return missing("target.from");
  if (is_mail && target.recipients.empty()) return missing("target.to");
  return target;
}

std::optional<unsigned> parse_facility(std::string_view name) {
  constexpr std::array<std::string_view, 24> by_code{
      "kern",   "user",   "mail",     "daemon", "auth",   "syslog",   "lpr",     "news",
      "uucp",   "cron",   "authpriv", "ftp",    "ntp",    "security", "console", "clock",
      "local0", "local1", "local2",   "local3", "local4", "local5",   "local6",  "local7"};
  return named_in<unsigned>(by_code, text_rules::lower(name));
}

std::optional<log_level> parse_level(std::string_view name) {
  const auto word = text_rules::lower(name);
  if (word == "trace") return log_level::debug;
  if (word == "warn") return log_level::warning;
  if (word == "fatal" || word == "panic") return log_level::error;
  return named_in<log_level>(log_levels, word);
}

bool is_mail_address(std::string_view text) {
  const auto at = text.find('@');
  return at != 0 && at <= 64 && net::dns_name::parse(text.substr(at + 1)) &&
         std::ranges::all_of(text.substr(0, at), [](char c) {
           return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
                  std::string_view("._-+='").find(c) != std::string_view::npos;
         });
}

}  // namespace muster::notifications
