#include "storage/owners/made_files.hpp"

#include "schemas/codec/codec.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <filesystem>

namespace muster::keeper {

namespace {

constexpr const char* marked = ".marked";

}  // namespace

made_files::made_files(const std::string& data_dir, table where)
    : folder_(data_dir + paths::applied_records) {
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(folder_, ignored)) {
    auto content = storage::read_file(entry.path(), 8u << 20);
    const auto line = content ? content->find('\n') : std::string::npos;
    if (line == std::string::npos) continue;
    auto row = codec::decode_row(std::string_view(*content).substr(line + 1));
    if (row && table_of(*row) == where)
      all_.insert_or_assign(key_of(*row), made{content->substr(0, line), *row});
  }
}

status made_files::keep(const made& what) {
  std::error_code failed;
  std::filesystem::create_directories(folder_, failed);
  const auto key = key_of(what.row);
  auto stored = storage::write_file_durably(
      path_of(key), what.cluster + "\n" + std::string(codec::encode(what.row).bytes()));
  if (stored) all_.insert_or_assign(key, what);
  return stored;
}

status made_files::forget(const row_key& key) {
  for (const auto& path : {path_of(key), path_of(key) + marked}) {
    std::error_code failed;
    std::filesystem::remove(path, failed);
    if (failed) return fail(errc::refused, "Failed to delete " + path + ": " + failed.message());
  }
  // If a power cut undid this deletion, the pool or network would be removed a second time.
  if (all_.contains(key)) MUSTER_TRY(storage::sync_directory(folder_));
  all_.erase(key);
  return ok();
}

void made_files::keep_only_name(const std::string& name) {
  std::erase_if(all_, [&](const auto& one) { return name_of(one.second.row) != name; });
}

bool made_files::has_mark(const row_key& key) const {
  std::error_code failed;
  return std::filesystem::exists(path_of(key) + marked, failed);
}

status made_files::note_mark(const row_key& key, bool is_marked) {
  if (is_marked == has_mark(key)) return ok();
  if (is_marked) return storage::write_file_durably(path_of(key) + marked, {});
  std::error_code failed;
  std::filesystem::remove(path_of(key) + marked, failed);
  if (!failed) return ok();
  return fail(errc::refused, "Failed to delete " + path_of(key) + marked + ": " + failed.message());
}

std::string made_files::path_of(const row_key& key) const {
  return folder_ + (key.where == table::network ? "/network-" : "/pool-") +
         std::to_string(key.id.value);
}

}  // namespace muster::keeper
