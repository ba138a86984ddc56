#pragma once
#include "schemas/basic/result.hpp"

#include <string>

namespace muster::networks {

/// The nsd of this member. It keeps running while musterd does not.
class nsd_process {
public:
  explicit nsd_process(std::string directory) : directory_(std::move(directory)) {}

  /// Makes nsd run with this configuration. A running nsd is restarted only if the address changes.
  /// @param zones "key:" and "zone:" clauses @param has_new_files some zone file has changed
  /// @errors errc::bad_request, errc::refused
  status serve(const std::string& address, const std::string& zones, bool has_new_files);
  /// Checks the clauses of one zone with nsd-checkconf. @errors errc::refused
  [[nodiscard]] status check_clauses(const std::string& clauses) const;
  /// Ends all processes of nsd.
  void stop();

private:
  status start();
  /// Makes the running nsd read its configuration again. False: only a restart can apply it.
  [[nodiscard]] bool reconfigure() const;
  [[nodiscard]] std::string control_socket() const;
  [[nodiscard]] std::string writable_directory() const { return directory_ + "/own"; }
  [[nodiscard]] std::string config_file() const { return directory_ + "/nsd.conf"; }
  [[nodiscard]] std::string mark_file() const { return directory_ + "/running"; }

  std::string directory_;
};

/// @errors errc::refused names the package to install
status check_nsd_installed();

}  // namespace muster::networks
