#pragma once
#include <string>
#include <vector>

/// What the driver of a network port reports through ethtool.
namespace muster::host {

struct link_settings {
  bool has_auto_negotiation = false;
  std::string port_type;
  std::string transceiver_type;
  std::vector<std::string> supported_modes;
  std::vector<std::string> supported_ports;
};

/// Returns empty settings if the driver reports none.
link_settings link_settings_of(const std::string& interface);

}  // namespace muster::host
