#pragma once
#include "actors/host/net/netns.hpp"
#include "actors/networks/rules/network_model.hpp"

namespace muster::networks {

/// The encrypted path to the other members: a network namespace whose only interface is
/// WireGuard's. A tunnel that is created in this namespace can neither send nor receive unencrypted
/// packets, whatever fails. The path keeps working while musterd is stopped. All encrypted networks
/// share one object, so the class is thread-safe.
class wireguard {
public:
  explicit wireguard(std::string data_dir);
  [[nodiscard]] host_net::netns space() const { return host_net::netns(directory_ + "/space"); }
  /// Creates or updates the namespace and its interface. Cheap if nothing has changed.
  /// @errors errc::refused
  status open(const std::string& cluster, const network_model& model);
  /// Removes the namespace, even if an earlier run of musterd created it, unless `is_needed`
  /// returns true.
  status close(const std::function<bool()>& is_needed);

private:
  [[nodiscard]] status create_interface() const;
  [[nodiscard]] bool has_configuration(const std::string& text,
                                       const std::string& public_key) const;
  [[nodiscard]] status configure(const std::string& text, const state::member_host& self,
                                 bool is_address_only) const;

  std::string data_dir_;
  std::string directory_;
  std::string name_;  ///< interface name; several members can share a host
  std::string configured_;
  log_index configured_at_{};  ///< log index of the configured state
};

}  // namespace muster::networks
