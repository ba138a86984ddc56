#pragma once
#include <string>
#include <string_view>

namespace muster::texts {

/// Normalizes text saved by editors and shells to plain UTF-8 with \n: no byte order mark, no
/// UTF-16, no no-break spaces.
std::string normalize_saved_text(std::string_view bytes);
/// Normalizes a pasted word such as a token. Also removes the blanks, line breaks and quotes that
/// mail, terminals and shells add.
std::string normalize_pasted_text(std::string_view bytes);

}  // namespace muster::texts
