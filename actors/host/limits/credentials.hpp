#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/tables.hpp"

/// Parses the keys `systemd.credential*` and `smbios11.*`. Does no I/O.
namespace muster::instances {

/// Returns the content of each credential, by name.
/// @errors errc::bad_request
result<string_map> credentials_of(const string_map& config);

/// Returns the SMBIOS structure of type 11 with the OEM strings and credentials of a VM; empty if
/// the VM has none.
/// @errors errc::bad_request
result<std::string> oem_strings_of(const string_map& config);

}  // namespace muster::instances
