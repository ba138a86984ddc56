#pragma once
#include "schemas/basic/result.hpp"

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// What goes to and from muster-scriptlet; tools/scriptlet/main.go tells what is said. Pure.
namespace muster::scriptlet {

struct frame {
  char what = 0;
  std::vector<std::string> parts;
};

std::string encode(char what, std::initializer_list<std::string_view> parts);
/// Takes the first frame out of `bytes`; none: it is not whole yet. @errors errc::corrupt
result<std::optional<frame>> take_frame(std::string& bytes);

}  // namespace muster::scriptlet
