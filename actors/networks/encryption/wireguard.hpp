#pragma once
#include "actors/networks/rules/mesh_ways.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/basic/result.hpp"

#include <chrono>

namespace muster::networks {

/// The encrypted way to other members: a network namespace whose only interface is WireGuard's.
/// Tunnels that are made there can neither send nor be sent anything in the clear, whatever fails.
/// It goes on while this process does not run. For one thread.
class wireguard {
public:
  explicit wireguard(std::string data_dir);
  /// The file by which it is entered.
  [[nodiscard]] std::string space() const { return folder_ + "/space"; }
  /// Cheap if all is as it was. @errors errc::refused
  status open(const acting_member& me, const std::vector<mesh_peer>& members,
              const mesh_peer& here);
  /// No network is encrypted any more: removes what was made, also by an earlier run.
  void close();

private:
  status make_space() const;
  status make_interface() const;
  status tell(const std::string& text, const mesh_peer& here) const;

  std::string data_dir_;
  std::string folder_;
  std::string name_;  ///< of the interface: several members can share a host
  std::string told_;
  std::chrono::steady_clock::time_point looked_at_{};
};

}  // namespace muster::networks
