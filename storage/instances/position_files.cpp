#include "storage/instances/position_files.hpp"

#include "storage/identity.hpp"

#include <filesystem>
#include <format>
#include <sstream>

namespace muster::instances {

std::optional<stored_position> load_position(const std::string& directory) {
  std::istringstream words(read_link_text(directory + position_link_name).value_or(""));
  stored_position found;
  words >> found.of.value >> found.current >> found.confirmed >> found.has_tree;
  return words ? std::optional(found) : std::nullopt;
}

status store_position(const std::string& directory, const stored_position& position) {
  MUSTER_TRY(replace_link_text(directory + position_link_name,
                               std::format("{} {} {} {:d}", position.of.value, position.current,
                                           position.confirmed, position.has_tree)));
  return storage::sync_directory(directory);
}

status forget_position(const std::string& directory) {
  std::error_code failed;
  const auto path = directory + position_link_name;
  if (std::filesystem::remove(path, failed)) return storage::sync_directory(directory);
  return failed ? fail(errc::refused, "Failed to remove " + path + ": " + failed.message()) : ok();
}

std::optional<std::string> read_link_text(const std::string& path) {
  std::error_code failed;
  auto text = std::filesystem::read_symlink(path, failed).string();
  return failed ? std::nullopt : std::optional(std::move(text));
}

status replace_link_text(const std::string& path, const std::string& text) {
  const auto unfinished = path + ".new";
  std::error_code failed;
  std::filesystem::remove(unfinished, failed);
  if (!failed) std::filesystem::create_symlink(text, unfinished, failed);
  if (!failed) std::filesystem::rename(unfinished, path, failed);
  return failed ? fail(errc::refused, "Failed to write " + path + ": " + failed.message()) : ok();
}

}  // namespace muster::instances
