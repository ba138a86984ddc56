#include "storage/images/parts/backup_index.hpp"

#include "storage/images/parts/modest_yaml.hpp"
#include "storage/images/tarball.hpp"

#include <filesystem>
#include <optional>
#include <utility>

namespace muster::storage {

namespace {

constexpr std::size_t index_bytes_max = 4u << 20;

result<tarball> open_backup(const std::string& path) {
  std::error_code failed;
  const std::uint64_t bytes = std::filesystem::file_size(path, failed);
  if (failed) return fail(errc::unavailable, path + ": " + failed.message());
  return tarball::open({path, 0, bytes}, backup_budget("backup"));
}

std::string quoted(const std::string& text) {
  constexpr const char* digits = "0123456789abcdef";
  std::string all = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') all += '\\';
    if (byte >= 0x20)
      all += c;
    else
      all += std::string("\\u00") + digits[byte >> 4] + digits[byte & 15];
  }
  return all + "\"";
}

/// What stands in quotes is a text, whatever it looks like.
std::string json_of(const YAML::Node& node) {
  if (node.IsScalar()) {
    const auto& text = node.Scalar();
    const bool is_flag = node.Tag() == "?" && (text == "true" || text == "false");
    return is_flag ? text : quoted(text);
  }
  std::string all;
  const auto add = [&](const std::string& one) { all += (all.empty() ? "" : ",") + one; };
  if (node.IsSequence()) {
    for (const auto& one : node) add(json_of(one));
    return "[" + all + "]";
  }
  if (!node.IsMap()) return "null";
  for (const auto& one : node) add(quoted(one.first.Scalar()) + ":" + json_of(one.second));
  return "{" + all + "}";
}

/// Moves the keys that muster has hidden from Incus back into an instance's or snapshot's `config`.
void restore_own_keys(YAML::Node record) {
  if (!record.IsMap() || !std::as_const(record)["muster_config"]) return;
  if (const auto own = std::as_const(record)["muster_config"]; own.IsMap())
    for (const auto& key : own) record["config"][key.first.Scalar()] = key.second;
  record.remove("muster_config");
}

std::string json_of_index(const YAML::Node& index) {
  if (const auto config = index["config"]; config && config.IsMap()) {
    if (config["container"]) restore_own_keys(config["container"]);
    if (const auto snapshots = config["snapshots"]; snapshots && snapshots.IsSequence())
      for (const auto& snapshot : snapshots) restore_own_keys(snapshot);
  }
  return json_of(index);
}

}  // namespace

result<std::string> read_backup_index(const std::string& path) try {
  auto t = open_backup(path);
  if (!t) return t.error();
  std::optional<YAML::Node> index;
  for (;;) {
    auto e = t->next();
    if (!e) return e.error();
    if (!*e && index) return json_of(*index);
    if (!*e) return fail(errc::bad_request, "Backup is missing at \"backup/index.yaml\"");
    const std::string_view name = archive_entry_pathname(*e);
    // Old ones have in the instance's own folder what others have in "config".
    const bool has_config = index && name == "container/backup.yaml";
    if (name != "index.yaml" && !has_config) continue;
    auto content = t->content(*e, index_bytes_max);
    if (!content) return content.error();
    auto read = load_modest_yaml(*content);
    if (has_config) (*index)["config"] = read;
    if (has_config || read["config"]) return json_of_index(has_config ? *index : read);
    index = read;
  }
} catch (const YAML::Exception& e) {
  return fail(errc::bad_request, "Could not parse backup/index.yaml: " + yaml_fault(e));
}

result<std::map<std::string, std::string>> read_backup_templates(const std::string& path) {
  constexpr std::size_t bytes_max = 64U << 10;
  auto t = open_backup(path);
  if (!t) return t.error();
  std::map<std::string, std::string> all;
  for (std::size_t bytes = 0; bytes <= bytes_max;) {
    const auto e = t->next();
    if (!e) return e.error();
    if (!*e) return all;
    const std::string name = archive_entry_pathname(*e);
    // muster stores the templates before the root file system, and Incus stores them after it.
    if (name.starts_with("container/rootfs") &&
        (all.size() != 1 || all.begin()->second.find("when") == std::string::npos))
      return all;
    if (archive_entry_filetype(*e) != AE_IFREG ||
        (name != "container/metadata.yaml" && !name.starts_with("container/templates/")))
      continue;
    if (archive_entry_size(*e) > static_cast<la_int64_t>(bytes_max)) break;
    auto content = t->content(*e, bytes_max);
    if (!content) return content.error();
    bytes += name.size() + content->size();
    all[name.substr(name.find('/') + 1)] = *std::move(content);
  }
  return fail(errc::too_large, "the templates of the backup exceed 64 KiB");
}

}  // namespace muster::storage
