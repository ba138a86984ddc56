#pragma once
#include "schemas/basic/result.hpp"

/// Validates a vault's key and credentials. They are passed to restic as text, so a value is
/// refused if any of its bytes would be lost on the way.
namespace muster {

/// Decodes a key file as restic does: UTF-8, or UTF-16 with a byte order mark, without surrounding
/// white space.
/// @errors errc::bad_request with the reason, for binary or empty content
result<std::string> decode_secret_file(std::string_view bytes);
/// Checks the name and the value of one secret of a vault.
/// @errors errc::bad_request
status check_vault_secret(const std::string& name, std::string_view value);

}  // namespace muster
