#pragma once
#include <span>
#include <string>
#include <string_view>
#include <vector>

/// Which of Incus's API extensions muster offers. Does no I/O.
namespace muster::http {

struct api_extension {
  std::string_view name;
  bool is_announced = false;
  std::string_view test{};  ///< "FILE CASE" below tests/, if a test shows that the extension works
  std::string_view note{};  ///< otherwise the reason, with the alternative
  /// Space-separated "SCOPE:NAME" of what is refused with the note. A name that ends in "." is a
  /// prefix.
  std::string_view refused{};
};
std::span<const api_extension> api_extensions();

/// Returns the value of `api_extensions` in `GET /1.0`.
const std::vector<std::string>& announced_extensions();
/// Returns why muster refuses a name that Incus knows, or `otherwise` for any other name.
/// @param scope the kind of object or device that has the key; "type" for a driver or a type of
/// device or network; "path" for a segment of a URL
std::string explain_unsupported(std::string_view scope, std::string_view name,
                                std::string otherwise);
/// Returns the message for a URL that has no endpoint.
std::string explain_unknown_path(const std::vector<std::string>& segments);
/// Returns the tables of docs/reference/extensions.md.
std::string extensions_as_text();

}  // namespace muster::http
