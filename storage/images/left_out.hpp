#pragma once
#include "schemas/basic/result.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/image_files.hpp"
#include "storage/images/parts/shifted_owners.hpp"

#include <set>
#include <string>

/// Passes the names of the files that an import or a copy could not keep from muster-box to
/// musterd, through a file in the directory of the instance or volume.
namespace muster::storage {

/// Returns an entry such as "device file /srv/disk", shortened and in printable ASCII.
std::string left_out_entry(std::string_view kind, std::string_view path);
/// A warning has room for far fewer entries.
inline constexpr std::size_t left_out_entries_max = 1000;

inline constexpr const char* left_out_name = "/left-out";
/// Returns the name of the report on an instance that is sent to another server. This report is
/// stored in the data directory, so that an instance can also leave a full pool.
inline std::string unsent_report_name(std::uint64_t instance) {
  return std::string(left_out_name) + "-" + std::to_string(instance);
}

class left_out_report {
public:
  /// Opens the report at once, so that `add` also works after the process has entered a sandbox.
  explicit left_out_report(const std::string& directory, const std::string& name = left_out_name);
  /// Appends an entry such as "device file /srv/disk".
  status add(std::string_view kind, std::string_view path);
  /// Appends a result of `left_out_entry`.
  status add(const std::string& entry);

private:
  std::string path_;
  descriptor file_;
  int open_error_;
  std::size_t entries_ = 0;
};

/// Moves the entries of the directory's report to `entries`, and deletes the report, if it exists.
status take_left_out(const std::string& directory, std::set<std::string>& entries,
                     const std::string& name = left_out_name);

/// Reads an image like `inspect_image`, and lists the device files that its instances will lack.
/// Those below /dev are not listed, because a container has its own /dev.
result<image_metadata> inspect_image_for_import(const std::string& path, std::uint64_t root_at,
                                                std::set<std::string>& left_out);

/// Unpacks the directory `budget.below` of a backup, like `unpack_image`, and adds what it leaves
/// out to `report`.
status unpack_backup_directory(const std::string& path, bool as_root, const unpack_budget& budget,
                               const std::function<status(std::uint64_t)>& has_room,
                               left_out_report& report, const shifted_owners& owners = {});

}  // namespace muster::storage
