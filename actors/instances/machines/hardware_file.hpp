#pragma once
#include "actors/instances/machines/hardware.hpp"

/// What a machine that runs has, noted in the folder of its run.
namespace muster::instances::machines {

constexpr const char* hardware_name = "/hardware";

status store_hardware(const std::string& folder, const hardware& of);
/// @errors errc::not_found, errc::bad_request
result<hardware> load_hardware(const std::string& folder);

}  // namespace muster::instances::machines
