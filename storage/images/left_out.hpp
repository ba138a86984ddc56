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

class left_out_report {
public:
  /// Opens the report at once, so that `add` also works after the process has entered a sandbox.
  explicit left_out_report(const std::string& directory);
  /// Appends an entry such as "device file /srv/disk".
  status add(std::string_view kind, std::string_view path);

private:
  std::string path_;
  descriptor file_;
  int open_error_;
  std::size_t entries_ = 0;
};

/// Moves the entries of the directory's report to `entries`, and deletes the report, if it exists.
status take_left_out(const std::string& directory, std::set<std::string>& entries);

/// Unpacks the directory `budget.below` of a backup, like `unpack_image`, and adds what it leaves
/// out to `report`.
status unpack_backup_directory(const std::string& path, bool as_root, const unpack_budget& budget,
                               const std::function<status(std::uint64_t)>& has_room,
                               left_out_report& report, const shifted_owners& owners = {});

}  // namespace muster::storage
