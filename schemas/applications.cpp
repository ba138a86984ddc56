#include "schemas/applications.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster {

namespace {

/// What $'…' has behind a backslash, and what that stands for.
constexpr std::string_view escaped = "nrt'\\";
constexpr std::string_view unescaped = "\n\r\t'\\";

/// Takes what is in quotes from the beginning of `rest`. False: they do not end.
bool take_quoted(std::string_view& rest, std::string& word) {
  const bool has_escapes = rest.front() == '$';
  if (has_escapes) rest.remove_prefix(1);
  const char quote = rest.front();
  for (std::size_t at = 1; at < rest.size(); ++at) {
    if (rest[at] == quote) return rest.remove_prefix(at + 1), true;
    const char next = rest[at] == '\\' && at + 1 < rest.size() ? rest[at + 1] : '\0';
    if (has_escapes && escaped.find(next) != std::string_view::npos)
      word += unescaped[escaped.find(rest[++at])];
    else if (quote == '"' && std::string_view("\"\\$`").find(next) != std::string_view::npos)
      word += rest[++at];
    else
      word += rest[at];
  }
  return false;
}

std::string quoted_word(const std::string& word) {
  constexpr std::string_view plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:=,@+%";
  if (!word.empty() && word.find_first_not_of(plain) == std::string::npos) return word;
  if (word.find_first_of("\n\r\t'") == std::string::npos) return "'" + word + "'";
  std::string text = "$'";
  for (const char c : word) {
    const auto at = unescaped.find(c);
    text += at == std::string_view::npos ? std::string{c} : std::string{'\\', escaped[at]};
  }
  return text + "'";
}

/// The key of an instance that a property of its image is for; empty: none.
std::string key_for(std::string_view property) {
  constexpr std::string_view of_image = "image.";
  const bool is_one = property.starts_with("image.environment.") ||
                      property.starts_with("image.oci.healthcheck") ||
                      property == "image.oci.entrypoint" || property == "image.oci.cwd" ||
                      property == "image.oci.uid" || property == "image.oci.gid";
  return is_one ? std::string(property.substr(of_image.size())) : std::string{};
}

std::optional<profile> application_named(const state_view& s, const load_balancer& b,
                                         std::string_view name) {
  auto in = b.home;
  if (const auto slash = name.find('/'); slash != std::string_view::npos) {
    const auto id = s.find(table::project, {}, name.substr(0, slash));
    if (!id) return std::nullopt;
    in = {id->value};
    name.remove_prefix(slash + 1);
  } else if (!in) {
    in = {s.find(table::project, {}, default_project).value_or(object_id{}).value};
  }
  return s.by_name<profile>(in, name);
}

}  // namespace

std::optional<std::vector<std::string>> split_command(std::string_view line) {
  std::vector<std::string> all;
  for (bool is_in_word = false; !line.empty();) {
    const char c = line.front();
    const bool is_blank = c == ' ' || c == '\t';
    if (!is_blank && !is_in_word) all.emplace_back();
    is_in_word = !is_blank;
    if (c == '\'' || c == '"' || line.starts_with("$'")) {
      if (!take_quoted(line, all.back())) return std::nullopt;
      continue;
    }
    if (c == '\\' && line.size() > 1) line.remove_prefix(1);
    if (!is_blank) all.back() += line.front();
    line.remove_prefix(1);
  }
  return all;
}

std::string join_command(const std::vector<std::string>& words) {
  std::string line;
  for (const auto& word : words) line += (line.empty() ? "" : " ") + quoted_word(word);
  return line;
}

void take_from_image(const state_view& s, instance& i) {
  if (!is_application(i.config)) return;
  const auto said = expand(s, i).config;
  for (const auto& [property, value] : said)
    if (const auto key = key_for(property); !key.empty() && !said.contains(key))
      i.config[key] = value;
}

void give_back_to_image(string_map& config) {
  for (const auto& [property, value] : string_map(config))
    if (const auto key = key_for(property); !key.empty() && value_in(config, key) == value)
      config.erase(key);
}

string_map properties_of_application(const string_map& config) {
  constexpr std::string_view of_image = "image.";
  string_map all;
  if (!is_application(config)) return all;
  for (const auto& [key, value] : config) {
    // Of its environment only what its image had: the rest may be secret.
    if (key.starts_with("oci.") && !key_for(std::string(of_image) + key).empty()) all[key] = value;
    if (key.starts_with(of_image) && key != "image.oci.digest")
      all.try_emplace(key.substr(of_image.size()), value);
  }
  return all;
}

std::optional<health_check> health_check_of(const string_map& config) {
  const auto text = value_in(config, "oci.healthcheck");
  if (text.empty() || text == "none") return std::nullopt;
  health_check c;
  if (text.starts_with("tcp:") || text.starts_with("http:")) {
    constexpr std::uint64_t port_max = 65'535;
    const auto from = text.find(':') + 1;
    const auto slash = std::min(text.find('/'), text.size());
    c.by = text.starts_with("tcp:") ? health_check::way::tcp : health_check::way::http;
    c.port =
        static_cast<unsigned>(units::number(text.substr(from, slash - from), port_max).value_or(0));
    c.path = slash == text.size() ? "/" : text.substr(slash);
    if (c.port == 0 || c.path.find(' ') != std::string::npos) return std::nullopt;
  } else {
    c.command = split_command(text).value_or(c.command);
    if (c.command.empty()) return std::nullopt;
  }
  constexpr std::uint64_t most = 86'400;
  for (const auto& [key, number] : {std::pair{"interval", &c.every_s},
                                    {"timeout", &c.patience_s},
                                    {"retries", &c.retries},
                                    {"start", &c.start_s}})
    if (const auto n = units::number(value_in(config, std::string("oci.healthcheck.") + key), most))
      *number = std::max<std::uint64_t>(*n, 1);
  return c;
}

std::vector<instance> replicas_of(const state_view& s, const profile& application) {
  auto all = s.referring<instance>({table::profile, application.name}, application.head.project);
  std::erase_if(all, [id = std::to_string(application.head.id.value)](const instance& i) {
    return value_in(i.config, replica_of_key) != id;
  });
  return all;
}

bool is_serving(const state_view& s, const instance& i) {
  if (i.wanted != power::running || i.status != instance_status::running ||
      i.config.contains(replica_leaves_key) ||
      s.row<member_standing>({}, {i.owner.value}).value_or(member_standing{}).is_offline)
    return false;
  return !is_application(i.config) || !health_check_of(expand(s, i).config) ||
         value_in(i.config, health_key) == "healthy";
}

load_balancer with_replicas(const state_view& s, load_balancer b) {
  for (auto& one : std::exchange(b.backends, {})) {
    if (!names_application(one)) {
      b.backends.push_back(std::move(one));
      continue;
    }
    const auto application = application_named(s, b, one.target_address.substr(1));
    for (const auto& i : application ? replicas_of(s, *application) : std::vector<instance>{})
      for (const auto& lease : s.referring<network_lease>(by_id(table::instance, i.head.id)))
        if (lease.head.project == b.head.project && is_serving(s, i))
          b.backends.push_back({one.name, one.description, lease.name, one.target_port});
  }
  return b;
}

}  // namespace muster
