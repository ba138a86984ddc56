#pragma once
#include "schemas/basic/result.hpp"

#include <string>

namespace muster::networks {

/// Controls this member's nsd process, which keeps running while musterd is stopped.
class nsd_process {
public:
  explicit nsd_process(std::string directory) : directory_(std::move(directory)) {}

  /// Makes nsd run with this configuration. A running nsd is restarted only if the address changes.
  /// @param zones the "key:" and "zone:" clauses of all zones
  /// @param has_new_files whether a zone file has changed
  /// @errors errc::bad_request, errc::refused
  status serve(const std::string& address, const std::string& zones, bool has_new_files);
  /// Checks the clauses of one zone with nsd-checkconf. @errors errc::refused
  [[nodiscard]] status check_clauses(const std::string& clauses) const;
  /// Ends all processes of nsd.
  void stop();

private:
  status start();
  /// Makes the running nsd reload its configuration. Returns false if only a restart can apply the
  /// configuration.
  [[nodiscard]] bool reconfigure() const;
  [[nodiscard]] std::string control_socket() const;
  [[nodiscard]] std::string writable_directory() const { return directory_ + "/own"; }
  [[nodiscard]] std::string config_file() const { return directory_ + "/nsd.conf"; }
  [[nodiscard]] std::string process_id_file() const { return directory_ + "/running"; }

  std::string directory_;
};

/// Checks that the program nsd and its user account exist.
/// @errors errc::refused, with a message that names the package to install
status check_nsd_installed();

}  // namespace muster::networks
