#include "storage/owners/provenance.hpp"

#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <map>
#include <sstream>
#include <sys/stat.h>

namespace muster::storage {

namespace fs = std::filesystem;

namespace {

constexpr const char* legacy_done_file = "/old-ones-are-noted";
constexpr const char* recorded_index_file = "/recorded-index";
/// The suffix that a directory has while it is filled, before it is moved into place.
constexpr const char* incoming_suffix = ".coming";
constexpr std::size_t provenance_bytes_max = 1u << 20;
constexpr std::string_view lineage_label = "Life ";

std::int64_t ns_of(const timespec& t) { return t.tv_sec * 1'000'000'000 + t.tv_nsec; }

/// Returns whether the ctime of `path` is before the last restore, recovery, reset or join of this
/// server (see provenance.hpp). Earlier releases used this test.
bool predates_lineage_by_ctime(const std::string& data_dir, const std::string& path) {
  struct stat since{};
  struct stat about{};
  return ::stat((data_dir + paths::lineage).c_str(), &since) == 0 &&
         ::lstat(path.c_str(), &about) == 0 && ns_of(about.st_ctim) <= ns_of(since.st_mtim);
}

std::string provenance_path(const std::string& data_dir, const std::string& directory) {
  const auto name = fs::path(directory).filename();
  return data_dir + paths::provenance + "/" +
         (name.extension() == incoming_suffix ? name.stem() : name).string();
}

std::string new_token() {
  const auto uuid = read_file("/proc/sys/kernel/random/uuid");
  return uuid ? uuid->substr(0, uuid->find('\n')) : std::string{};
}

std::string text_of(const provenance& what) {
  auto text = "life: " + what.lineage_id + "\nbirth: " + what.creation_token + "\n";
  if (!what.arrival_token.empty()) text += "arrival: " + what.arrival_token + "\n";
  for (const auto& name : what.spared) text += "spared: " + name + "\n";
  if (!what.moved_to.empty()) text += "moved to: " + what.moved_to + "\n";
  if (!what.undelete_token.empty()) text += "undelete: " + what.undelete_token + "\n";
  return text;
}

std::string recorded_index_path(const std::string& data_dir) {
  return data_dir + paths::provenance + recorded_index_file;
}

/// Returns 0 if no index was noted in the current lineage.
std::uint64_t load_recorded_index(const std::string& data_dir) {
  const auto text = read_file(recorded_index_path(data_dir), 4096);
  std::istringstream words(text ? *text : "");
  std::uint64_t index = 0;
  std::string lineage_id;
  words >> index >> lineage_id;
  return lineage_id == lineage_id_of(data_dir) ? index : 0;
}

}  // namespace

status begin_new_lineage(const std::string& data_dir) {
  const auto lineage_id = read_file("/proc/sys/kernel/random/uuid");
  MUSTER_TRY(lineage_id);
  return write_file_durably(data_dir + paths::lineage,
                            std::string(lineage_label) + *lineage_id +
                                "While this file exists, older directories without a record are "
                                "kept, so that `incus admin recover` can recover them.\n");
}

std::string lineage_id_of(const std::string& data_dir) {
  const auto text = read_file(data_dir + paths::lineage, 4096);
  if (!text || !text->starts_with(lineage_label)) return {};
  return text->substr(lineage_label.size(), text->find('\n') - lineage_label.size());
}

void note_recorded_index(const std::string& data_dir, std::uint64_t index) {
  const auto path = recorded_index_path(data_dir);
  const resource_lock alone(lock_kind::record_file, path, brief_lock_timeout);
  if (alone && index > load_recorded_index(data_dir))
    ignore_error(write_file_durably(path, std::to_string(index) + " " + lineage_id_of(data_dir)),
                 "the next change of a record tries again, and a full disk has its own problem");
}

bool has_provenance_beyond(const std::string& data_dir, std::uint64_t last_index) {
  return load_recorded_index(data_dir) > last_index;
}

std::optional<provenance> load_provenance(const std::string& data_dir,
                                          const std::string& directory) {
  const auto text = read_file(provenance_path(data_dir, directory), provenance_bytes_max);
  // A power failure may have left the file empty.
  if (!text || text->empty()) return std::nullopt;
  static const std::map<std::string, std::string provenance::*> texts{
      {"life", &provenance::lineage_id},
      {"birth", &provenance::creation_token},
      {"arrival", &provenance::arrival_token},
      {"moved to", &provenance::moved_to},
      {"undelete", &provenance::undelete_token}};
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
  std::error_code failed;
  fs::create_directories(data_dir + paths::provenance + "/", failed);
  // After an interrupted creation or move, the cleanup reads this file to decide whether it may
  // delete the directory. The file must therefore survive a power cut.
  return write_file_durably(provenance_path(data_dir, directory), text_of(what));
}

std::string record_creation(const std::string& data_dir, const std::string& directory) {
  const auto creation_token = new_token();
  ignore_error(store_provenance(data_dir, directory, {lineage_id_of(data_dir), creation_token}),
               "a directory without a provenance file is never deleted automatically");
  return creation_token;
}

bool is_created_here(const std::string& data_dir, const std::string& directory,
                     const std::string& creation_token) {
  const auto was = load_provenance(data_dir, directory);
  const auto lineage_id = lineage_id_of(data_dir);
  return was && was->creation_token == creation_token &&
         (lineage_id.empty() || was->lineage_id == lineage_id);
}

void remove_provenance(const std::string& data_dir, const std::string& directory) {
  std::error_code failed;
  if (!fs::remove(provenance_path(data_dir, directory), failed) && !failed) return;
  // If a power cut brought the file back, the cleanup could delete a directory that must be kept.
  const auto removed = failed ? status(fail(errc::refused, failed.message()))
                              : sync_directory(data_dir + paths::provenance);
  warn_on_error(removed, "Failed to remove the provenance file of " + directory);
}

void record_legacy_provenance(const std::string& data_dir,
                              const std::vector<std::string>& directories) {
  std::error_code failed;
  if (fs::exists(data_dir + paths::provenance + legacy_done_file, failed)) return;
  for (const auto& directory : directories)
    if (lineage_id_of(data_dir).empty() && !load_provenance(data_dir, directory) &&
        !predates_lineage_by_ctime(data_dir, directory + "/identity"))
      warn_on_error(store_provenance(data_dir, directory, {}),
                    "Failed to record the provenance of " + directory);
  fs::create_directories(data_dir + paths::provenance + "/", failed);
  ignore_error(write_file_durably(data_dir + paths::provenance + legacy_done_file, ""),
               "the next call repeats the work");
}

status record_arrival(const std::string& data_dir, const std::string& directory) {
  auto was = load_provenance(data_dir, directory);
  if (!was)
    return fail(errc::not_found, directory + " has no record of being created on this server");
  was->arrival_token = new_token();
  return store_provenance(data_dir, directory, *was);
}

status record_undelete(const std::string& data_dir, const std::string& directory,
                       const std::string& creation_token) {
  provenance restored{lineage_id_of(data_dir), creation_token};
  restored.undelete_token = new_token();
  std::error_code failed;
  fs::create_directories(data_dir + paths::provenance + "/", failed);
  return write_file_durably(provenance_path(data_dir, directory), text_of(restored));
}

bool predates_lineage(const std::string& data_dir, const std::string& file) {
  return predates_lineage_by_ctime(data_dir, file);
}

}  // namespace muster::storage
