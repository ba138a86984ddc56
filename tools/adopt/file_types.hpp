#pragma once
#include "tools/adopt/import_plan.hpp"

/// Recognises input files by their contents. A file of a known type that cannot be imported is
/// refused with an error that names the type, and is never mistaken for a raw disk.
namespace muster::adopt {

using adopter = status (*)(const adopt_context&);
/// Returns the function that imports this type of file.
/// @errors errc::bad_request, with the name of the file's type, if that type cannot be imported
result<adopter> adopter_for_file(const std::string& file);
/// Checks that a file that appears to be a raw disk does not begin with the signature of another
/// file type.
status check_not_an_archive(const std::string& file, const std::string& head);
/// Returns up to `size` bytes from the start of a file, decompressed.
result<std::string> first_bytes(const std::string& file, std::size_t size);

}  // namespace muster::adopt
