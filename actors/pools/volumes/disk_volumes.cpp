#include "actors/pools/volumes/disk_volumes.hpp"

#include "actors/host/process/box_client.hpp"
#include "schemas/features.hpp"
#include "storage/identity.hpp"
#include "storage/images/disk_archive.hpp"
#include "storage/images/parts/tar_bytes.hpp"

#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::volumes {

namespace {

namespace fs = std::filesystem;
constexpr const char* disk_suffix = ".img";

/// Extracts the regular files that `targets` names. Nothing else in the backup is unpacked.
status extract_disks(const std::string& file, const string_map& targets) {
  auto backup = storage::open_disk_archive(file);
  MUSTER_TRY(backup);
  for (;;) {
    const auto entry = backup->next();
    if (!entry || !*entry) return entry ? ok() : status(entry.error());
    const auto name = storage::clean_name(archive_entry_pathname(*entry));
    MUSTER_TRY(name);
    const auto target = targets.find(*name);
    if (target == targets.end() || archive_entry_filetype(*entry) != AE_IFREG ||
        archive_entry_hardlink(*entry))
      continue;
    MUSTER_TRY(storage::extract_disk(*backup, *entry, target->second, [] {}));
  }
}

}  // namespace

result<std::uint64_t> inspect_disk(const place& where) {
  std::error_code failed;
  const auto entries = std::distance(fs::directory_iterator(where.files(), failed), {});
  if (failed)
    return fail(errc::unavailable, "Failed to read " + where.files() + ": " + failed.message());
  struct stat about{};
  if (entries != 1 || ::lstat(disk_in(where).c_str(), &about) != 0 || !S_ISREG(about.st_mode))
    return fail(errc::bad_request,
                "a block or ISO volume and each of its snapshots must consist of one regular file");
  return static_cast<std::uint64_t>(about.st_size);
}

bool is_packed_as_disk(const state_view& s, const volume& v) {
  return v.content == "block" && supports(s, feature::packed_disk_volumes);
}

box::name_pairs disk_entries(const places& from, const std::vector<std::string>& names) {
  box::name_pairs all;
  for (std::size_t n = 0; n < from.size(); ++n)
    all.emplace_back(disk_in(from[n]), names[n] + disk_suffix);
  return all;
}

status pack_disks(const places& from, const std::vector<std::string>& names,
                  const std::string& index, const std::string& compression, const part_sink& take) {
  const auto write = [&](const std::string& used, const part_sink& to) {
    return box::run_into(box::pack_directories{used, index, disk_entries(from, names)},
                         std::chrono::minutes(2), to);
  };
  return storage::pack_archive(compression, from[0].data_dir, write, take);
}

status unpack_disks(const std::string& file, const std::vector<std::string>& names,
                    const places& to, const std::string& cluster) {
  std::vector<volume_lock> held;  // keeps the cleanup from deleting the files
  string_map targets;
  for (std::size_t n = 0; n < to.size(); ++n) {
    MUSTER_TRY(make(to[n], cluster));
    auto lock = volume_lock::take(to[n].directory());
    MUSTER_TRY(lock);
    held.push_back(*std::move(lock));
    targets[names[n] + disk_suffix] = targets[names[n] + "/disk"] = disk_in(to[n]);
  }
  MUSTER_TRY(extract_disks(file, targets));
  for (std::size_t n = 0; n < to.size(); ++n) {
    if (::access(disk_in(to[n]).c_str(), F_OK) != 0)
      return fail(errc::bad_request, "The backup contains no regular file " + names[n] +
                                         disk_suffix +
                                         ": export the volume again, without --optimized-storage");
    MUSTER_TRY(storage::sync_directory(to[n].files()));
  }
  return ok();
}

}  // namespace muster::volumes
