#include "storage/owners/set_back.hpp"

#include "storage/identity.hpp"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <map>
#include <sstream>
#include <sys/stat.h>

namespace muster::storage {

namespace fs = std::filesystem;

namespace {

constexpr const char* note = "/set-back";
constexpr const char* beginnings = "/begun/";
constexpr const char* old_are_noted = "/begun/old-ones-are-noted";
constexpr const char* gathered = ".coming";  ///< temporary, until the directory is moved into place
constexpr std::size_t beginning_bytes_max = 1u << 20;
constexpr std::string_view life_label = "Life ";

std::int64_t ns_of(const timespec& t) { return t.tv_sec * 1'000'000'000 + t.tv_nsec; }

/// Returns whether the path predates the current life by its ctime, the test of earlier versions.
bool is_older_than_note(const std::string& data_dir, const std::string& path) {
  struct stat since{};
  struct stat about{};
  return ::stat((data_dir + note).c_str(), &since) == 0 && ::lstat(path.c_str(), &about) == 0 &&
         ns_of(about.st_ctim) <= ns_of(since.st_mtim);
}

std::string beginning_of(const std::string& data_dir, const std::string& folder) {
  const auto name = fs::path(folder).filename();
  return data_dir + beginnings + (name.extension() == gathered ? name.stem() : name).string();
}

std::string fresh_word() {
  const auto uuid = read_file("/proc/sys/kernel/random/uuid");
  return uuid ? uuid->substr(0, uuid->find('\n')) : std::string{};
}

}  // namespace

status note_set_back(const std::string& data_dir) {
  const auto life = read_file("/proc/sys/kernel/random/uuid");
  if (!life) return life.error();
  return write_file_durably(data_dir + note,
                            std::string(life_label) + *life +
                                "What was here before and has no record is kept: `incus admin "
                                "recover` takes it up. Without this file it goes.\n");
}

std::string life_of(const std::string& data_dir) {
  const auto text = read_file(data_dir + note, 4096);
  if (!text || !text->starts_with(life_label)) return {};
  return text->substr(life_label.size(), text->find('\n') - life_label.size());
}

std::optional<beginning> load_beginning(const std::string& data_dir, const std::string& folder) {
  const auto text = read_file(beginning_of(data_dir, folder), beginning_bytes_max);
  if (!text || text->empty()) return std::nullopt;  // a power cut may have emptied it
  static const std::map<std::string, std::string beginning::*> texts{
      {"life", &beginning::life},
      {"birth", &beginning::birth},
      {"arrival", &beginning::arrival},
      {"moved to", &beginning::moved_to}};
  beginning was;
  std::istringstream lines(*text);
  for (std::string line; std::getline(lines, line);) {
    const auto colon = std::min(line.find(": "), line.size());
    const auto label = line.substr(0, colon);
    const auto value = line.substr(std::min(colon + 2, line.size()));
    if (const auto at = texts.find(label); at != texts.end()) was.*at->second = value;
    if (label == "spared") was.spared.push_back(value);
  }
  return was;
}

status store_beginning(const std::string& data_dir, const std::string& folder,
                       const beginning& what) {
  auto text = "life: " + what.life + "\nbirth: " + what.birth + "\n";
  if (!what.arrival.empty()) text += "arrival: " + what.arrival + "\n";
  for (const auto& name : what.spared) text += "spared: " + name + "\n";
  if (!what.moved_to.empty()) text += "moved to: " + what.moved_to + "\n";
  std::error_code failed;
  fs::create_directories(data_dir + beginnings, failed);
  return write_passing_file(beginning_of(data_dir, folder), text);
}

std::string birth_of(const std::string& data_dir, const std::string& folder) {
  const auto birth = fresh_word();
  // on failure, the directory is kept
  (void)store_beginning(data_dir, folder, {life_of(data_dir), birth}).ok();
  return birth;
}

bool is_born_here(const std::string& data_dir, const std::string& folder,
                  const std::string& birth) {
  const auto was = load_beginning(data_dir, folder);
  const auto life = life_of(data_dir);
  return was && was->birth == birth && (life.empty() || was->life == life);
}

void forget_beginning(const std::string& data_dir, const std::string& folder) {
  std::error_code failed;
  fs::remove(beginning_of(data_dir, folder), failed);
}

void note_old_beginnings(const std::string& data_dir, const std::vector<std::string>& folders) {
  std::error_code failed;
  if (fs::exists(data_dir + old_are_noted, failed)) return;
  for (const auto& folder : folders)
    if (life_of(data_dir).empty() && !load_beginning(data_dir, folder) &&
        !is_older_than_note(data_dir, folder + "/identity"))
      (void)store_beginning(data_dir, folder, {}).ok();
  fs::create_directories(data_dir + beginnings, failed);
  (void)write_file_durably(data_dir + old_are_noted, "").ok();  // on failure, this is repeated
}

status note_arrival(const std::string& data_dir, const std::string& folder) {
  auto was = load_beginning(data_dir, folder);
  if (!was) return fail(errc::not_found, folder + " has no record of being created on this server");
  was->arrival = fresh_word();
  return store_beginning(data_dir, folder, *was);
}

bool is_spared(const std::string& data_dir, const std::string& file) {
  return is_older_than_note(data_dir, file);
}

}  // namespace muster::storage
