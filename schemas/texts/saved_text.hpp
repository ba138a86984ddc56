#pragma once
#include <string>
#include <string_view>

namespace muster::texts {

/// Normalizes text that an editor or shell has saved to plain UTF-8: converts UTF-16, removes the
/// byte order mark, and replaces CRLF by \n and no-break spaces by spaces.
std::string normalize_saved_text(std::string_view bytes);
/// Normalizes a pasted word such as a token. Also removes the blanks, line breaks and quotes that
/// mail, terminals and shells add.
std::string normalize_pasted_text(std::string_view bytes);

}  // namespace muster::texts
