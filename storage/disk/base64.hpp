#pragma once
#include "schemas/basic/result.hpp"

#include <string>

namespace muster::storage {

std::string base64(std::string_view bytes);
/// @errors errc::bad_request
result<std::string> unbase64(std::string_view text);

}  // namespace muster::storage
