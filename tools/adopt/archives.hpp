#pragma once
#include "tools/adopt/import_plan.hpp"

struct archive;

namespace muster::adopt {

using archive_ptr = std::unique_ptr<archive, int (*)(archive*)>;

/// Returns libarchive's last error.
failure archive_failure(archive* of);
/// Opens a file for reading, with any compression.
/// @param is_tar false: the file is read as a single entry
result<archive_ptr> open_archive(const std::string& file, bool is_tar);
/// Reads up to `size` bytes of the current entry.
/// @errors errc::bad_request: the archive is damaged
result<std::string> read_bytes(archive* from, std::size_t size);
/// Returns the content of the small file `name`, which must be among the first entries of a
/// tarball.
/// @errors errc::not_found
result<std::string> read_leading_entry(const std::string& file, const std::string& name);

/// A function that maps the name of a tarball entry to its name in the uploaded backup. An empty
/// result omits the entry.
using renaming = std::function<std::string(const std::string&)>;
/// Imports a tarball as an instance, by uploading its files as a backup with `index` as index.yaml.
status import_tarball(const adopt_context& with, const std::string& file, const std::string& index,
                      const renaming& name_of);

}  // namespace muster::adopt
