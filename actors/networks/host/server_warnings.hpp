#pragma once
#include "actors/networks/job.hpp"

/// Warns about settings of this member's listeners that do not work as the operator may expect.
namespace muster::networks {

class server_warnings {
public:
  /// Reads the PKI files, which also take effect only when musterd starts.
  explicit server_warnings(const std::string& data_dir);

  /// Raises and resolves the warnings. The next call repeats a failed write.
  void report(const member_access& access, const acting_member& me, bool may_write);

private:
  std::string pki_digest_;  ///< empty without server.ca
  warning_reporter warnings_;
};

}  // namespace muster::networks
