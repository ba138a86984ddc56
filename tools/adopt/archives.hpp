#pragma once
#include "tools/adopt/newcomer.hpp"

struct archive;

namespace muster::adopt {

using archive_ptr = std::unique_ptr<archive, int (*)(archive*)>;

/// Returns libarchive's last error.
failure archive_failure(archive* of);
/// What it holds, whatever it is compressed with. @param is_tar else it is one entry
result<archive_ptr> open_archive(const std::string& file, bool is_tar);
/// As many bytes of its entry as there are, up to `size`. @errors errc::bad_request: it is damaged
result<std::string> read_bytes(archive* from, std::size_t size);
/// A small file among the first of a tarball. @errors errc::not_found
result<std::string> early_file(const std::string& file, const std::string& name);

/// Gives the name that an entry has in the backup; empty: it is left out.
using renaming = std::function<std::string(const std::string&)>;
/// The files of a tarball, with that index, become an instance.
status bring_tarball(const wishes& with, const std::string& file, const std::string& index,
                     const renaming& name_of);

}  // namespace muster::adopt
