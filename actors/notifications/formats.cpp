#include "actors/notifications/formats.hpp"

#include "actors/events/narration.hpp"
#include "actors/node/join_token.hpp"
#include "actors/node/secrets.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"

#include <ctime>

namespace muster::notifications {

namespace {

/// A log line may contain bytes that are not UTF-8, which the JSON parser refuses.
json_object parse_entry(const entry& one) {
  if (auto parsed = json_object::parse(one.json, one.json.size())) return *parsed;
  auto ascii = one.json;
  std::ranges::replace_if(ascii, [](unsigned char c) { return c > '~'; }, '?');
  return *json_object::parse(ascii, ascii.size());
}

std::uint64_t time_of(const json_object& e) {
  return node::ms_of_rfc3339(e.text("timestamp")).value_or(0);
}

std::string formatted_time(std::uint64_t ms, const char* format) {
  const auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm parts{};
  std::array<char, 64> text{};
  return {text.data(),
          std::strftime(text.data(), text.size(), format, ::gmtime_r(&seconds, &parts))};
}

bool is_printable_ascii(char c) { return c >= ' ' && c <= '~'; }

bool continues_character(char c) { return (static_cast<unsigned char>(c) & 0xC0U) == 0x80; }

/// Removes the middle of a text that is too long. The end stays, because it has the next steps.
std::string shortened(const std::string& text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  const std::string gap = " [...] ";
  auto head = (bytes_max - gap.size()) / 2;
  auto tail = text.size() - head;
  while (head > 0 && continues_character(text[head])) --head;
  while (tail < text.size() && continues_character(text[tail])) ++tail;
  return text.substr(0, head) + gap + text.substr(tail);
}

/// Returns a code block of Markdown, in which neither markup nor mentions have an effect.
std::string code_block(std::string_view text, std::size_t bytes_max) {
  const std::string fence = "```";
  std::string inside;
  for (const char c : text) {
    if (c == '`' && inside.ends_with('`')) inside += "\u200b";  // a space without width
    inside += c;
  }
  return fence + "\n" + shortened(inside, bytes_max - 2 * (fence.size() + 1)) + "\n" + fence;
}

/// Escapes the characters with which Slack encodes mentions and links.
std::string slack_text(std::string_view text) {
  std::string out;
  for (const char c : text)
    out += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string(1, c);
  return out;
}

std::string title_of(const notification& message) {
  return (message.status == "resolved" ? "[muster] Resolved: " : "[muster] ") + message.subject;
}

/// Encodes the value of a header according to RFC 2047, unless it is short and plain.
/// @param separator stands between the encoded words
std::string header_text(std::string_view text, const char* separator) {
  if (text.size() < 900 && text.find("=?") == text.npos &&
      std::ranges::all_of(text, is_printable_ascii))
    return std::string(text);
  std::string words;
  while (!text.empty()) {
    auto size = std::min<std::size_t>(text.size(), 36);
    while (size < text.size() && continues_character(text[size])) ++size;
    words += (words.empty() ? "" : separator) +
             ("=?UTF-8?B?" + node::base64(text.substr(0, size)) + "?=");
    text.remove_prefix(size);
  }
  return words;
}

std::string quoted_printable(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out;
  std::size_t line_start = 0;
  for (const char c : text) {
    if (c == '\n' || out.size() - line_start > 72) {
      out += c == '\n' ? "\r\n" : "=\r\n";
      line_start = out.size();
    }
    const auto byte = static_cast<unsigned char>(c);
    if (is_printable_ascii(c) && c != '=')
      out += c;
    else if (c != '\n')
      out += {'=', digits[byte >> 4U], digits[byte & 15U]};
  }
  return out;
}

/// Returns the fields of an event that become labels or a part of the line in Loki.
string_map loki_fields(const json_object& metadata) {
  string_map fields;
  for (const char* name : {"action", "source", "level", "id", "kind", "status", "text"})
    if (metadata.has(name)) fields[name] = metadata.text(name);
  for (const auto& [name, value] : metadata.map("context").value_or(string_map{}))
    fields["context-" + name] = value;
  for (const auto& [name, value] : metadata.map("requestor").value_or(string_map{}))
    fields["requester-" + name] = value;
  return fields;
}

}  // namespace

entry entry_of(const notification& message, const std::string& location) {
  json_writer w;
  w.begin_object().field("type", "warning").field("timestamp", node::rfc3339(message.time_ms));
  w.field("metadata", string_map{{"id", message.id},
                                 {"kind", message.kind},
                                 {"status", message.status},
                                 {"level", message.status == "open" ? "warning" : "info"},
                                 {"subject", message.subject},
                                 {"text", message.text}});
  return {"warning", w.field("location", location).end_object().take()};
}

notification notification_in(const entry& warning) {
  const auto e = parse_entry(warning);
  const auto about = e.object("metadata");
  return {about.text("id"),   about.text("status"), about.text("subject"),
          about.text("text"), time_of(e),           about.text("kind")};
}

webhook_request webhook_request_for(const logging_target& target, const entry& one) {
  constexpr std::size_t discord_bytes_max = 2000;
  constexpr std::size_t text_bytes_max = 4000;  // for Slack, Mattermost and ntfy
  constexpr std::size_t title_bytes_max = 250;
  const std::string json = "application/json";
  if (one.type != "warning") return {json, one.json};
  const auto message = notification_in(one);
  if (target.format == webhook_format::ntfy)
    return {"text/plain; charset=utf-8",
            shortened(message.text, text_bytes_max),
            {"Title: " + header_text(shortened(title_of(message), title_bytes_max), " ")}};
  const auto text = title_of(message) + "\n\n" + message.text;
  json_writer w;
  w.begin_object();
  // Mattermost takes the event's field "type" for the type of the post, and refuses the request.
  if (target.format == webhook_format::mattermost)
    return {json, w.field("text", code_block(text, text_bytes_max)).end_object().take()};
  w.field("text", slack_text(shortened(text, text_bytes_max))).field("mrkdwn", false);
  w.field("content", code_block(text, discord_bytes_max));
  w.key("allowed_mentions").raw(R"({"parse":[]})").end_object();
  auto event = parse_entry(one).json();
  event.back() = ',';
  return {json, event + w.text().substr(1)};
}

std::string mail_message(const logging_target& target, const entry& warning) {
  const auto e = parse_entry(warning);
  const auto about = e.object("metadata");
  const bool is_resolved = about.text("status") == "resolved";
  const auto message_id = [&](const std::string& status) {
    return "<" + about.text("id") + "." + status + target.sender.substr(target.sender.find('@')) +
           ">";
  };
  std::string recipients;
  for (const auto& one : target.recipients)
    recipients += (recipients.empty() ? "" : ",\r\n ") + one;
  string_map headers{{"From", target.sender},
                     {"To", recipients},
                     {"Subject", header_text(title_of(notification_in(warning)), "\r\n ")},
                     {"Date", formatted_time(time_of(e), "%a, %d %b %Y %H:%M:%S +0000")},
                     {"Message-ID", message_id(about.text("status"))},
                     {"Auto-Submitted", "auto-generated"},
                     {"MIME-Version", "1.0"},
                     {"Content-Type", "text/plain; charset=utf-8"},
                     {"Content-Transfer-Encoding", "quoted-printable"}};
  if (is_resolved) headers["In-Reply-To"] = message_id("open");
  std::string message;
  for (const auto& [name, value] : headers)
    message.append(name).append(": ").append(value).append("\r\n");
  return message + "\r\n" +
         quoted_printable(about.text("text") + "\nReported by cluster member " +
                          events::quoted_for_log(e.text("location")) + ".\n");
}

std::string loki_push(const logging_target& target, std::span<const entry> entries) {
  json_writer w;
  w.begin_object().key("streams").begin_array();
  for (const auto& one : entries) {
    const auto e = parse_entry(one);
    const auto about = e.object("metadata");
    string_map labels{
        {"app", "incus"},
        {"type", one.type},
        {"location", e.text("location")},
        {"instance", target.loki_instance.empty() ? e.text("location") : target.loki_instance}};
    if (about.has("name")) labels["name"] = about.text("name");
    if (e.has("project")) labels["project"] = e.text("project");
    std::string line;
    for (const auto& [name, value] : loki_fields(about)) {
      auto label = name;
      std::ranges::replace(label, '-', '_');
      if (std::ranges::count(target.loki_labels, name) != 0)
        labels[label] = value;
      else
        line += name + "=" + events::quoted_for_log(value) + " ";
    }
    line += about.text("action", about.text("message", about.text("subject")));
    w.begin_object().field("stream", labels).key("values").begin_array();
    w.value(std::vector{std::to_string(time_of(e)) + "000000", line}).end_array().end_object();
  }
  return w.end_array().end_object().take();
}

std::string syslog_line(const logging_target& target, const entry& one) {
  constexpr std::array<unsigned, 4> severity_of_level{7, 6, 4, 3};
  constexpr std::size_t text_bytes_max = 60'000;  // fits into a datagram
  const auto e = parse_entry(one);
  const auto about = e.object("metadata");
  const auto level = parse_level(about.text("level")).value_or(log_level::info);
  return "<" +
         std::to_string(target.facility * 8 + severity_of_level[static_cast<std::size_t>(level)]) +
         ">" + formatted_time(time_of(e), "%Y-%m-%dT%H:%M:%SZ ") + e.text("location") +
         " incus: type: " + one.type + " log: " + about.json().substr(0, text_bytes_max) + "\n";
}

}  // namespace muster::notifications
