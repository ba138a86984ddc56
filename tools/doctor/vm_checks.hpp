#pragma once
#include "tools/doctor/findings.hpp"

namespace muster::doctor {

/// Boots a small VM on each member through the API, moves it live to the next member, and deletes
/// it.
findings check_vms(const std::string& data_dir);

}  // namespace muster::doctor
