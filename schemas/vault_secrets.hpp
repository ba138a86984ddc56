#pragma once
#include "schemas/basic/result.hpp"

/// Validation of a vault's key and credentials. They reach restic as text, so every byte must
/// count.
namespace muster {

/// Decodes a key file as restic does: UTF-8, or UTF-16 with a byte order mark, without surrounding
/// white space. @errors errc::bad_request with the reason, for binary or empty content
result<std::string> decode_secret_file(std::string_view bytes);
/// Checks the name and the value of one secret. @errors errc::bad_request
status check_vault_secret(const std::string& name, std::string_view value);

}  // namespace muster
