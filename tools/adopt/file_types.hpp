#pragma once
#include "tools/adopt/import_plan.hpp"

/// Recognises input files by their contents. A file of a known type that cannot be adopted is
/// refused by the name of that type, and is never taken for a raw disk.
namespace muster::adopt {

using adopter = status (*)(const adopt_context&);
/// Returns the function that adopts a file. @errors errc::bad_request names the file's type
result<adopter> adopter_for_file(const std::string& file);
/// Checks that the first bytes of a would-be raw disk are not those of another type of file.
status check_not_an_archive(const std::string& file, const std::string& head);
/// Returns up to `size` bytes from the start of a file, decompressed.
result<std::string> first_bytes(const std::string& file, std::size_t size);

}  // namespace muster::adopt
