#include "schemas/applications.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"

#include <algorithm>
#include <filesystem>

namespace muster {

namespace {

/// The characters that may follow a backslash in $'…', and their meanings.
constexpr std::string_view escaped = "nrt'\\";
constexpr std::string_view unescaped = "\n\r\t'\\";

/// Moves the quoted text at the start of `rest` to `word`. Returns false if the quote is not
/// closed.
bool read_quoted(std::string_view& rest, std::string& word) {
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

/// Returns the instance key that an OCI image's property provides a default for; empty if there is
/// no such key.
std::string key_for(std::string_view property) {
  constexpr std::string_view of_image = "image.";
  const bool is_one = property.starts_with("image.environment.") ||
                      property.starts_with("image.oci.healthcheck") ||
                      property == "image.oci.entrypoint" || property == "image.oci.cwd" ||
                      property == "image.oci.uid" || property == "image.oci.gid";
  return is_one ? std::string(property.substr(of_image.size())) : std::string{};
}

status set_file_attribute(configured_file& file, std::string_view attribute,
                          const std::string& value) {
  constexpr std::size_t path_max = 1024;
  if (attribute == "content") {
    file.content = value;
  } else if (attribute == "path") {
    if (!value.starts_with('/') || value.ends_with('/') || value.size() > path_max ||
        (value + "/").find("/../") != std::string::npos || value.ends_with("/.") ||
        value.find('\t') != std::string::npos)
      return fail(errc::bad_request, "use the absolute path of a file, without \"..\"");
    file.path =
        std::filesystem::path(value.substr(value.find_first_not_of('/') - 1)).lexically_normal();
  } else if (attribute == "mode") {
    const auto digits = value.size() == 4 && value.front() == '0' ? value.substr(1) : value;
    if (digits.size() != 3 || digits.find_first_not_of("01234567") != std::string::npos)
      return fail(errc::bad_request, "use an octal mode such as 0400");
    file.mode = static_cast<unsigned>(std::stoul(digits, nullptr, 8));
  } else {
    return fail(errc::bad_request, "the key must end with .content, .path or .mode");
  }
  return ok();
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
      if (!read_quoted(line, all.back())) return std::nullopt;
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

string_map image_layer_of(const string_map& config) {
  string_map layer;
  if (!is_application(config)) return layer;
  for (auto at = config.lower_bound("image.");
       at != config.end() && at->first.starts_with("image."); ++at)
    if (auto key = key_for(at->first); !key.empty()) layer.emplace(std::move(key), at->second);
  return layer;
}

string_map inherited_from_image(const state_view& s, const instance& i) {
  auto layer = image_layer_of(i.config);
  if (layer.empty()) return layer;
  auto without_image = i;
  without_image.config.erase("image.type");
  const auto above = expand(s, without_image).config;
  std::erase_if(layer, [&](const auto& item) { return above.contains(item.first); });
  return layer;
}

void drop_inherited(const state_view& s, const instance& before, string_map& written) {
  for (const auto& [key, value] : inherited_from_image(s, before)) {
    if (!written.contains(key) && key.starts_with("environment.")) written.erase("image." + key);
    if (value_in(written, key) == value) written.erase(key);
  }
}

void copy_image_layer(const state_view& s, instance& i) {
  if (!supports(s, feature::application_revisions)) i.config.merge(inherited_from_image(s, i));
}

void remove_image_layer_copies(string_map& config) {
  for (const auto& [property, value] : string_map(config))
    if (const auto key = key_for(property); !key.empty() && value_in(config, key) == value)
      config.erase(key);
}

string_map properties_of_application(const string_map& config) {
  constexpr std::string_view of_image = "image.";
  string_map all;
  if (!is_application(config)) return all;
  for (const auto& [key, value] : config) {
    // Include the image's environment variables, but not the instance's own, which may be secret.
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
    c.by = text.starts_with("tcp:") ? health_check::method::tcp : health_check::method::http;
    c.port =
        static_cast<unsigned>(units::number(text.substr(from, slash - from), port_max).value_or(0));
    c.path = slash == text.size() ? "/" : text.substr(slash);
    if (c.port == 0 || c.path.find(' ') != std::string::npos) return std::nullopt;
  } else {
    c.command = split_command(text).value_or(c.command);
    if (c.command.empty()) return std::nullopt;
  }
  if (text == value_in(config, "image.oci.healthcheck")) {
    constexpr std::uint64_t default_of_docker_s = 30;
    c.interval_s = c.timeout_s = default_of_docker_s;
    c.start_s = 0;
  }
  constexpr std::uint64_t most = 86'400;
  for (const auto& [key, number] : {std::pair{"interval", &c.interval_s},
                                    {"timeout", &c.timeout_s},
                                    {"retries", &c.retries},
                                    {"start", &c.start_s}})
    if (const auto n = units::number(value_in(config, std::string("oci.healthcheck.") + key), most))
      *number = std::max<std::uint64_t>(*n, 1);
  return c;
}

std::optional<health_check> readiness_check_of(const string_map& config) {
  return health_check_of(
      {{"oci.healthcheck", value_in(config, "oci.readiness")},
       {"oci.healthcheck.timeout", value_in(config, "oci.healthcheck.timeout")}});
}

std::vector<std::string> image_volumes_of(const string_map& config) {
  std::vector<std::string> all;
  for (const char* key : {"image.oci.volumes", carried_volumes_key})
    for (auto& path : split_command(value_in(config, key)).value_or(std::vector<std::string>{}))
      if (std::ranges::count(all, path) == 0) all.push_back(std::move(path));
  return all;
}

result<std::vector<configured_file>> configured_files_of(const string_map& config) {
  constexpr std::size_t files_max = 64;
  constexpr unsigned readable_by_all = 0444;
  constexpr std::string_view letters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
  std::map<std::string, configured_file> files;
  for (const auto& [key, value] : config) {
    if (!key.starts_with(file_key_prefix) || value.empty()) continue;
    const auto rest = key.substr(file_key_prefix.size());
    const auto name = rest.substr(0, rest.rfind('.'));
    const auto refusal = "Invalid key \"" + key + "\": ";
    if (name == rest || name.empty() || name.starts_with('.') ||
        name.find_first_not_of(letters) != std::string::npos)
      return fail(errc::bad_request, refusal +
                                         "use oci.files.NAME.content, where NAME has "
                                         "letters, digits, dots, hyphens and underscores");
    auto& file =
        files.try_emplace(name, configured_file{name, "/run/secrets/" + name, readable_by_all, {}})
            .first->second;
    if (auto set = set_file_attribute(file, rest.substr(name.size() + 1), value); !set)
      return fail(errc::bad_request, refusal + set.error().detail);
    if (files.size() > files_max)
      return fail(errc::bad_request,
                  refusal + "an instance has at most " + std::to_string(files_max) + " files");
  }
  std::vector<configured_file> all;
  all.reserve(files.size());
  for (auto& [name, file] : files) {
    for (const auto& other : all)
      if ((file.path + "/").starts_with(other.path + "/") ||
          other.path.starts_with(file.path + "/"))
        return fail(errc::bad_request, "Invalid key \"oci.files." + name + ".path\": " + file.path +
                                           " collides with the path of oci.files." + other.name);
    all.push_back(std::move(file));
  }
  return all;
}

}  // namespace muster
