#pragma once
#include <string>

/// Configures the guest's interfaces, and opens connections in the guest.
namespace muster::agent {

/// Applies the content of the file `nic_settings_name`, and prints errors.
void configure_nics(const std::string& settings);

/// Answers a `connect` message.
void forward_connection(int line, const std::string& request);

}  // namespace muster::agent
