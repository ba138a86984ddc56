#include "storage/owners/provenance.hpp"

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
/// The suffix that a directory has while it is filled, before it is moved into place.
constexpr const char* gathered = ".coming";
constexpr std::size_t beginning_bytes_max = 1u << 20;
constexpr std::string_view life_label = "Life ";

std::int64_t ns_of(const timespec& t) { return t.tv_sec * 1'000'000'000 + t.tv_nsec; }

/// Returns whether `path` is older than the current lineage (see provenance.hpp), judged by its
/// ctime. Earlier releases used this test.
bool predates_lineage_by_ctime(const std::string& data_dir, const std::string& path) {
  struct stat since{};
  struct stat about{};
  return ::stat((data_dir + note).c_str(), &since) == 0 && ::lstat(path.c_str(), &about) == 0 &&
         ns_of(about.st_ctim) <= ns_of(since.st_mtim);
}

std::string provenance_path(const std::string& data_dir, const std::string& directory) {
  const auto name = fs::path(directory).filename();
  return data_dir + beginnings + (name.extension() == gathered ? name.stem() : name).string();
}

std::string new_token() {
  const auto uuid = read_file("/proc/sys/kernel/random/uuid");
  return uuid ? uuid->substr(0, uuid->find('\n')) : std::string{};
}

}  // namespace

status begin_new_lineage(const std::string& data_dir) {
  const auto life = read_file("/proc/sys/kernel/random/uuid");
  if (!life) return life.error();
  return write_file_durably(data_dir + note,
                            std::string(life_label) + *life +
                                "While this file exists, older directories without a record are "
                                "kept, so that `incus admin recover` can recover them.\n");
}

std::string lineage_id_of(const std::string& data_dir) {
  const auto text = read_file(data_dir + note, 4096);
  if (!text || !text->starts_with(life_label)) return {};
  return text->substr(life_label.size(), text->find('\n') - life_label.size());
}

std::optional<provenance> load_provenance(const std::string& data_dir,
                                          const std::string& directory) {
  const auto text = read_file(provenance_path(data_dir, directory), beginning_bytes_max);
  // A power failure may have left the file empty.
  if (!text || text->empty()) return std::nullopt;
  static const std::map<std::string, std::string provenance::*> texts{
      {"life", &provenance::life},
      {"birth", &provenance::birth},
      {"arrival", &provenance::arrival},
      {"moved to", &provenance::moved_to}};
  provenance was;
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

status store_provenance(const std::string& data_dir, const std::string& directory,
                        const provenance& what) {
  auto text = "life: " + what.life + "\nbirth: " + what.birth + "\n";
  if (!what.arrival.empty()) text += "arrival: " + what.arrival + "\n";
  for (const auto& name : what.spared) text += "spared: " + name + "\n";
  if (!what.moved_to.empty()) text += "moved to: " + what.moved_to + "\n";
  std::error_code failed;
  fs::create_directories(data_dir + beginnings, failed);
  return write_passing_file(provenance_path(data_dir, directory), text);
}

std::string record_creation(const std::string& data_dir, const std::string& directory) {
  const auto creation_token = new_token();
  // A failure is harmless: a directory without a provenance file is never deleted automatically.
  (void)store_provenance(data_dir, directory, {lineage_id_of(data_dir), creation_token}).ok();
  return creation_token;
}

bool is_created_here(const std::string& data_dir, const std::string& directory,
                     const std::string& creation_token) {
  const auto was = load_provenance(data_dir, directory);
  const auto life = lineage_id_of(data_dir);
  return was && was->birth == creation_token && (life.empty() || was->life == life);
}

void remove_provenance(const std::string& data_dir, const std::string& directory) {
  std::error_code failed;
  fs::remove(provenance_path(data_dir, directory), failed);
}

void record_legacy_provenance(const std::string& data_dir,
                              const std::vector<std::string>& directories) {
  std::error_code failed;
  if (fs::exists(data_dir + old_are_noted, failed)) return;
  for (const auto& directory : directories)
    if (lineage_id_of(data_dir).empty() && !load_provenance(data_dir, directory) &&
        !predates_lineage_by_ctime(data_dir, directory + "/identity"))
      (void)store_provenance(data_dir, directory, {}).ok();
  fs::create_directories(data_dir + beginnings, failed);
  // If this write fails, the next call repeats the work.
  (void)write_file_durably(data_dir + old_are_noted, "").ok();
}

status record_arrival(const std::string& data_dir, const std::string& directory) {
  auto was = load_provenance(data_dir, directory);
  if (!was)
    return fail(errc::not_found, directory + " has no record of being created on this server");
  was->arrival = new_token();
  return store_provenance(data_dir, directory, *was);
}

bool predates_lineage(const std::string& data_dir, const std::string& file) {
  return predates_lineage_by_ctime(data_dir, file);
}

}  // namespace muster::storage
