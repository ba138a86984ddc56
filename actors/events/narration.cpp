#include "actors/events/narration.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/problems/problem_kinds.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <optional>
#include <vector>

namespace muster::events {

namespace {

constexpr std::size_t fingerprint_digits = 64;
constexpr std::size_t fingerprint_digits_shown = 12;

/// The object that an API path names.
struct named_object {
  std::string kind;  ///< the object's kind, such as "storage volume snapshot"
  /// The names in the path, from the outermost object to this object.
  std::vector<std::string> names;
  /// The object's project; empty for the default project or for an object outside of projects.
  std::string project;
};

struct collection_kind {
  std::string_view collection;
  std::string_view kind;
  /// Whether `kind` is appended to the kind of the parent object: "snapshot" below an instance
  /// becomes "instance snapshot".
  bool extends_parent = false;
};
constexpr collection_kind collection_kinds[]{{"instances", "instance"},
                                             {"snapshots", "snapshot", true},
                                             {"backups", "backup", true},
                                             {"logs", "log", true},
                                             {"images", "image"},
                                             {"aliases", "image alias"},
                                             {"profiles", "profile"},
                                             {"projects", "project"},
                                             {"storage-pools", "storage pool"},
                                             {"volumes", "storage volume"},
                                             {"networks", "network"},
                                             {"forwards", "forward", true},
                                             {"peers", "peer", true},
                                             {"load-balancers", "load balancer", true},
                                             {"network-acls", "network ACL"},
                                             {"network-address-sets", "network address set"},
                                             {"network-zones", "network zone"},
                                             {"records", "record", true},
                                             {"certificates", "certificate"},
                                             {"vaults", "vault"},
                                             {"warnings", "warning"},
                                             {"operations", "operation"},
                                             {"groups", "cluster group"},
                                             {"members", "cluster member"}};

/// The log text and level of an event whose action name does not read well as a verb, or whose
/// level is higher than "info".
struct event_wording {
  std::string_view action;
  std::string_view words;
  log_level level = log_level::info;
};
constexpr event_wording event_wordings[]{
    {"instance-shutdown", "shut down"},
    {"cluster-maintenance-updated", "maintenance"},
    {"instance-stopped", "stopped by force"},
    {"instance-exec", "was asked to run a command"},
    {"instance-console", "console opened"},
    {"cluster-member-offline", "is offline", log_level::warning},
    {"cluster-member-online", "is online again"},
    {"cluster-member-healed", "is lost and out of service; its protected instances fail over",
     log_level::warning},
    {"cluster-member-restored", "returned to service"},
    {"cluster-member-condemned", "has a state that differs from the majority's, and replaces it",
     log_level::error},
    {"cluster-member-reseeded", "replaced its diverged state"},
    {"cluster-recovered", "recovered after the loss of its quorum", log_level::warning}};

std::string decoded_part(std::string_view part) {
  return text_rules::percent_decode(part, false).value_or(std::string(part));
}

std::string shortened_fingerprint(std::string name) {
  if (name.size() == fingerprint_digits) name.resize(fingerprint_digits_shown);
  return name;
}

std::vector<std::string_view> path_segments(std::string_view path) {
  std::vector<std::string_view> segments;
  while (!path.empty()) {
    const auto end = std::min(path.find('/'), path.size());
    if (end != 0) segments.push_back(path.substr(0, end));
    path.remove_prefix(std::min(end + 1, path.size()));
  }
  return segments;
}

named_object object_at(std::string_view url) {
  named_object found;
  constexpr std::string_view project_query = "?project=";
  if (const auto at = url.find(project_query); at != std::string_view::npos) {
    const auto value = url.substr(at + project_query.size());
    found.project = decoded_part(value.substr(0, value.find('&')));
  }
  const auto segments = path_segments(url.substr(0, url.find('?')));
  for (std::size_t i = 1; i + 1 < segments.size(); ++i) {
    const auto* known = std::find_if(std::begin(collection_kinds), std::end(collection_kinds),
                                     [&](const auto& c) { return c.collection == segments[i]; });
    if (known == std::end(collection_kinds)) continue;
    if (known->collection == "images" && segments[i + 1] == "aliases") continue;
    if (known->collection == "volumes" && i + 2 < segments.size()) ++i;  // skips the volume's type
    found.kind = (known->extends_parent ? found.kind + " " : "") + std::string(known->kind);
    auto name = decoded_part(segments[++i]);
    const bool is_fingerprint = known->kind == "image" || known->kind == "certificate";
    found.names.push_back(is_fingerprint ? shortened_fingerprint(std::move(name)) : name);
  }
  return found;
}

std::string full_name_of(const named_object& o) {
  std::string name;
  for (const auto& part : o.names) name += (name.empty() ? "" : "/") + part;
  return name;
}

std::string object_text(const named_object& o) {
  auto text = o.kind + " " + quoted_for_log(full_name_of(o));
  if (!o.project.empty() && o.project != default_project)
    text += " in project " + quoted_for_log(o.project);
  return text;
}

/// Converts an event's action to words, without the leading words that repeat the object's kind:
/// "instance-started" becomes "started" for an instance.
std::string verb_text(std::string action, const std::string& kind) {
  std::replace(action.begin(), action.end(), '-', ' ');
  for (auto noun = text_rules::lower(kind); !noun.empty();) {
    if (action.starts_with(noun + " ")) return action.substr(noun.size() + 1);
    const auto last_word = noun.rfind(' ');
    noun.resize(last_word == std::string::npos ? 0 : last_word);
  }
  return action;
}

std::string context_text(const string_map& context) {
  std::string text;
  for (const auto& [key, value] : context)
    if (!value.empty()) text += (text.empty() ? " (" : ", ") + key + "=" + quoted_for_log(value);
  return text.empty() ? text : text + ")";
}

/// Returns the log text for a move or a failover of an instance. A failover is recognized by the
/// context key `from`, which names the lost member.
narrated_event narrate_migration(const event& e) {
  const auto member_text = [&](const char* word, const char* key) {
    const auto name = value_in(e.context, key);
    return name.empty() ? name : std::string(" ") + word + " " + quoted_for_log(name);
  };
  if (!e.context.contains("from"))
    return {log_level::info,
            "moved" + member_text("from", "old_location") + member_text("to", "location")};
  const auto lost = value_in(e.context, "lost_seconds");
  return {log_level::warning,
          "failed over" + member_text("from", "from") + member_text("to", "location") +
              (lost.empty() ? "; it was recreated from its image, without its files"
                            : "; up to " + lost + " s of changes were lost")};
}

std::string role_text(const event& e) {
  const auto role = value_in(e.context, "role");
  const auto before = value_in(e.context, "old_role");
  const auto reason = value_in(e.context, "reason");
  // An event without an old role means that the member has just joined the cluster.
  if (before.empty() && role != "leader") return " starts as a " + role;
  return (role == "leader" ? " is now the leader" : " is now a " + role) +
         (before.empty() ? "" : " (was " + before + ")") + (reason.empty() ? "" : ": " + reason);
}

narrated_event narrate_warning(const event& e) {
  std::string where;
  if (const auto url = value_in(e.context, "entity_url"); !url.empty())
    where += " for " + describe_object(url);
  if (const auto name = value_in(e.context, "member"); !name.empty())
    where += " on " + quoted_for_log(name);
  const auto type = value_in(e.context, "type");
  const auto& row = problems::kind_of_warning(type);
  const auto warned =
      "Warning " + quoted_for_log(row.id == problems::kind::other ? type : row.title);
  if (e.action == "warning-resolved") return {log_level::info, warned + " resolved" + where};
  const auto message = quoted_for_log(value_in(e.context, "message"));
  return {value_in(e.context, "severity") == "high" ? log_level::error : log_level::warning,
          warned + " raised" + where + ": " + message};
}

/// Returns the log line for an event, without the requestor.
narrated_event narrate_action(const event& e) {
  if (e.action == "warning-raised" || e.action == "warning-resolved") return narrate_warning(e);
  if (e.action == "problem-opened" || e.action == "problem-resolved")
    return {log_level::info, "problem " + quoted_for_log(value_in(e.context, "subject")) + " " +
                                 verb_text(e.action, "problem")};
  if (e.action == "cluster-quorum-restored") {
    const auto unreachable = value_in(e.context, "unreachable");
    return {log_level::warning, "cluster member " + quoted_for_log(value_in(e.context, "member")) +
                                    " had no quorum from " + value_in(e.context, "since") + " to " +
                                    value_in(e.context, "until") +
                                    (unreachable.empty() ? "" : "; unreachable: " + unreachable)};
  }
  if (e.action == "request-denied")
    return {log_level::info,
            "request " + quoted_for_log(value_in(e.context, "request")) + " denied" +
                (e.context.contains("count")
                     ? " (the last of " + e.context.at("count") + " more in a minute)"
                     : "")};
  auto about = object_at(e.source);
  std::string subject;
  if (!about.names.empty())
    subject = object_text(about);
  else
    subject = about.kind = e.action.substr(0, e.action.find('-'));
  if (e.action == "instance-migrated") {
    auto line = narrate_migration(e);
    line.text = subject + " " + line.text;
    return line;
  }
  if (e.action == "cluster-member-role-changed") return {log_level::info, subject + role_text(e)};
  const auto* worded = std::find_if(std::begin(event_wordings), std::end(event_wordings),
                                    [&](const auto& w) { return w.action == e.action; });
  const bool is_worded = worded != std::end(event_wordings);
  const auto command = is_worded ? std::string(worded->words) : verb_text(e.action, about.kind);
  return {is_worded ? worded->level : log_level::info,
          subject + " " + command + context_text(e.context)};
}

}  // namespace

std::string quoted_for_log(std::string_view text) {
  constexpr std::string_view hex_digits = "0123456789abcdef";
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') out += '\\';
    if (c == '\n')
      out += "\\n";
    else if (byte < ' ' || byte == 0x7F)
      out += {'\\', 'x', hex_digits[byte >> 4U], hex_digits[byte & 15U]};
    else
      out += c;
  }
  return out + "\"";
}

std::string describe_object(std::string_view url) {
  const auto about = object_at(url);
  return about.names.empty() ? quoted_for_log(url) : object_text(about);
}

std::string describe_requestor(const requestor& who) {
  if (who.protocol.empty() || who.protocol == automatic_protocol) return "muster (automatic)";
  if (who.protocol == "unix") return who.username + " (unix socket)";
  const auto from = who.address.empty() ? "" : " from " + who.address;
  if (who.protocol != "tls") return quoted_for_log(who.username) + from;
  return (who.username.empty() ? "a client without a certificate"
                               : "certificate " + shortened_fingerprint(who.username)) +
         (who.name.empty() ? "" : " " + quoted_for_log(who.name)) + from;
}

narrated_event describe_event(const event& e) {
  auto line = narrate_action(e);
  if (!line.text.empty() && line.text[0] >= 'a' && line.text[0] <= 'z')
    line.text[0] = static_cast<char>(line.text[0] - 'a' + 'A');
  return line;
}

narrated_event narrate(const event& e, std::string_view location) {
  auto line = describe_event(e);
  line.text += "; by " + describe_requestor(e.who);
  if (!location.empty() && location != "none") line.text += " via " + std::string(location);
  return line;
}

bool concerns(const event& e, std::string_view name) {
  const auto is_at = [&](std::string_view url) {
    const auto about = object_at(url);
    return full_name_of(about) == name ||
           std::any_of(about.names.begin(), about.names.end(), [&](const std::string& part) {
             return part == name || part == shortened_fingerprint(std::string(name));
           });
  };
  constexpr const char* naming_keys[]{"from", "location", "old_location", "old_name", "member"};
  return is_at(e.source) || is_at(value_in(e.context, "entity_url")) ||
         std::any_of(std::begin(naming_keys), std::end(naming_keys),
                     [&](const char* key) { return value_in(e.context, key) == name; });
}

}  // namespace muster::events
