#pragma once
#include "actors/link/web/web_client.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/records.hpp"

/// The `logging.*` keys of the server. Does no I/O.
namespace muster::notifications {

/// An event on its way to a target.
struct entry {
  std::string type;  ///< "lifecycle", "logging", "network-acl" or "warning"
  std::string json;  ///< in the format of /1.0/events
};

enum class target_type : std::uint8_t { webhook, loki, syslog, mail };
inline constexpr std::array<std::string_view, 4> target_type_names{"webhook", "loki", "syslog",
                                                                   "mail"};
/// The body of a webhook's requests. `event` also serves Slack and Discord.
enum class webhook_format : std::uint8_t { event, mattermost, ntfy };
inline constexpr std::array<std::string_view, 3> webhook_format_names{"event", "mattermost",
                                                                      "ntfy"};
inline constexpr std::size_t targets_max = 16;

struct logging_target {
  std::string name;
  target_type type = target_type::webhook;
  webhook_format format = webhook_format::event;
  std::string address;
  web::client_options client;
  std::uint64_t attempts = 3;
  std::vector<std::string> event_types;
  std::vector<std::string> action_prefixes;
  std::vector<std::string> projects;
  log_level least_level = log_level::info;
  unsigned facility = 0;
  std::string loki_instance;
  std::vector<std::string> loki_labels;
  std::string sender;
  std::vector<std::string> recipients;

  bool operator==(const logging_target&) const = default;
  [[nodiscard]] bool wants(std::string_view event_type) const;
  [[nodiscard]] bool wants(const event& lifecycle) const;
};

/// @errors errc::not_found if a required key is not set yet; errc::bad_request if keys contradict
/// each other
result<logging_target> parse_target(const string_map& config, const std::string& name);

std::optional<unsigned> parse_facility(std::string_view name);
/// Accepts the level names of Incus, too.
std::optional<log_level> parse_level(std::string_view name);
/// Accepts only a bare ASCII address, which is safe in headers, SMTP commands and file names.
bool is_mail_address(std::string_view text);

}  // namespace muster::notifications
