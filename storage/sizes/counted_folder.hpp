#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

/// Folders that the file system counts, and holds to a size: subvolumes of btrfs; on ext4 and XFS
/// that are mounted with `prjquota`, folders with a project of their own.
namespace muster::storage {

/// Why a folder is not.
inline constexpr const char* not_counted =
    "the file system has no quota for this directory: quotas need btrfs, or ext4 or XFS mounted "
    "with prjquota; a directory created before quotas were enabled gets one when it is copied";

/// @return false: the file system counts no folders, and none was made. @errors errc::refused
/// @param config the keys of the volume, in the pool of a volume driver
result<bool> make_counted(const std::string& folder,
                          const std::map<std::string, std::string>& config = {});
/// The new `folder` begins with what another one holds at this moment, and shares that with it; it
/// is on the disk. Returns nothing if the file system cannot do that, and nothing was made.
std::optional<status> try_clone(const std::string& counted, const std::string& folder);
/// Like `try_clone`, but fails if the file system cannot clone.
status clone_directory(const std::string& counted, const std::string& folder);
/// Whether it was made so; folders in it are not.
bool is_counted(const std::string& folder);
/// The command that ends the counting of folders that were in it and have gone; empty: none has to.
std::vector<std::string> forget_words(const std::string& folder);
/// What holds more already keeps what it has, and gets no more.
/// @param size_bytes 0: as much as there is room for. @errors errc::refused
status hold_to_size(const std::string& counted, std::uint64_t size_bytes);
/// The least size by which one can go on working with a folder, counted or not.
std::uint64_t bytes_needed(const std::string& folder);

struct counted_bytes {
  std::uint64_t used = 0;
  std::uint64_t most = 0;  ///< 0: it is held to none
};
/// None: it is not counted, or not yet.
std::optional<counted_bytes> bytes_in(const std::string& folder);

/// Returns the space that a directory takes. Without a quota the files are added up, which is given
/// up after two seconds.
std::optional<std::uint64_t> disk_usage(const std::string& directory);

}  // namespace muster::storage
