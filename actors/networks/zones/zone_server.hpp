#pragma once
#include "schemas/acting_member.hpp"
#include "schemas/basic/result.hpp"

#include <string>

namespace muster::networks {

/// Has a DNS server answer for the zones at the address that this member has for that
/// (`core.dns_address`). It goes on while this process does not run. For one thread.
class zone_server {
public:
  explicit zone_server(std::string data_dir)
      : data_dir_(std::move(data_dir)), folder_(data_dir_ + "/networks/.zones") {}
  /// @errors errc::refused with what is wrong with the server
  status follow(const acting_member& me);
  /// Zones that it could not read when it followed last, and why.
  [[nodiscard]] const std::map<row_key, std::string>& unreadable() const { return unreadable_; }

private:
  /// Writes what has changed of a zone, if the server can read it. Gives whether it was written.
  result<bool> write_zone(const acting_member& me, const network_zone& z, const std::string& file);
  status run(const std::string& config);
  void end();
  [[nodiscard]] bool is_running() const;

  std::string data_dir_;
  std::string folder_;
  std::map<row_key, std::string> unreadable_;
};

}  // namespace muster::networks
