#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/tables.hpp"

namespace muster::instances {

/// Checks that libseccomp knows the names in `security.syscalls.deny` on some architecture. liblxc
/// skips any other name, so the intended call would stay allowed.
/// @param before the names in this configuration are not checked
/// @errors errc::bad_request
status check_denied_syscalls(const string_map& before, const string_map& config);

}  // namespace muster::instances
