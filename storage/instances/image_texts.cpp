#include "storage/instances/image_texts.hpp"

#include "schemas/basic/limits.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/parts/modest_yaml.hpp"
#include "storage/instances/vm_files.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <sys/stat.h>

namespace muster::instances {

namespace {

std::string image_of(const container& c) {
  if (c.is_machine()) return vms::files_of(c);
  return unpacked_directory(c.data_dir, pool_of(c.data_dir, c.id), c.image);
}

/// A stranger has made the image: nothing but files of its own are read.
std::optional<std::string> text_in(const std::string& path) {
  constexpr std::size_t bytes_max = 1u << 20;
  const storage::descriptor file(
      ::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  struct stat about{};
  if (file.fd < 0 || ::fstat(file.fd, &about) != 0 || !S_ISREG(about.st_mode)) return std::nullopt;
  std::string text(std::min(bytes_max, static_cast<std::size_t>(about.st_size)), '\0');
  text.resize(storage::read_at(file.fd, 0, text.data(), text.size()).value_or(0));
  return text;
}

std::string as_text(const std::string& value) {
  std::string out = "\"";
  for (const char c : value) {
    char code[8] = "";
    if (static_cast<unsigned char>(c) < 0x20) std::snprintf(code, sizeof code, "\\u%04x", c);
    if (c == '"' || c == '\\') out += '\\';
    if (code[0] != '\0')
      out += code;
    else
      out += c;
  }
  return out + "\"";
}

bool is_number_or_flag(const std::string& value) {
  return value == "true" || value == "false" ||
         (!value.empty() && value.size() < 16 && (value.size() == 1 || value[0] != '0') &&
          value.find_first_not_of("0123456789") == std::string::npos);
}

/// @param key of the map that holds it
std::string as_value(const std::string& key, const YAML::Node& node) {
  constexpr std::array plain{"creation_date", "expiry_date", "create_only"};
  if (node.IsScalar()) {
    const bool is_plain = std::find(plain.begin(), plain.end(), key) != plain.end();
    return is_plain && is_number_or_flag(node.Scalar()) ? node.Scalar() : as_text(node.Scalar());
  }
  std::string all;
  for (const auto& part : node) {
    if (!all.empty()) all += ',';
    if (node.IsMap()) {
      const auto name = part.first.as<std::string>();
      all += as_text(name) + ":" + as_value(name, part.second);
    } else {
      all += as_value(key, part);
    }
  }
  if (node.IsMap()) return "{" + all + "}";
  return node.IsSequence() ? "[" + all + "]" : "null";
}

}  // namespace

std::string metadata_of(const container& c) {
  const auto own = c.config.find(own_metadata_key);
  return own != c.config.end() ? own->second : text_in(image_of(c) + "/metadata.yaml").value_or("");
}

bool is_template_name(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && name.size() <= limits::name_bytes_max &&
         std::none_of(name.begin(), name.end(), [](char one) {
           return one == '/' || static_cast<unsigned char>(one) <= ' ';
         });
}

string_map templates_of(const container& c) {
  const std::string_view prefix = own_template_prefix;
  string_map all;
  if (c.config.contains(own_templates_key)) {
    for (const auto& [key, value] : c.config)
      if (key.starts_with(prefix) && is_template_name(key.substr(prefix.size())))
        all[key.substr(prefix.size())] = value;
    return all;
  }
  const auto folder = image_of(c) + "/templates";
  std::error_code failed;
  if (std::filesystem::is_symlink(folder, failed)) return all;
  for (const auto& entry : std::filesystem::directory_iterator(folder, failed))
    if (auto text = text_in(entry.path().string()))
      all[entry.path().filename().string()] = *std::move(text);
  return all;
}

result<std::string> metadata_as_json(const std::string& yaml) try {
  return yaml.empty() ? "{}" : as_value({}, storage::load_modest_yaml(yaml));
} catch (const YAML::Exception& e) {
  return fail(errc::corrupt, std::string("the image's metadata.yaml cannot be read: ") + e.what());
}

}  // namespace muster::instances
