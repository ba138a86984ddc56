#pragma once
#include "actors/networks/rules/network_model.hpp"
#include "actors/reconcile/driver.hpp"

#include <memory>

/// The network types. Each has a file in this directory and an entry in network_drivers.cpp. The
/// properties of a type that the state machine and the instance code need are in
/// schemas/network_kinds.hpp.
namespace muster::networks {

class wireguard;

/// An address that a network has given out on this member.
struct lease {
  std::string hostname;  ///< empty if the DHCP client sent no host name
  std::string hwaddr;
  std::string address;
  const char* type = "dynamic";  ///< "dynamic", "static" or "gateway"
};

/// The desired state of one network on this member.
struct network_task {
  const network_model& model;
  const std::string& cluster;  ///< the cluster's UUID
  bool is_model_new = false;
  /// The network as it was last set up on this member, with the member-specific keys; null if it
  /// never was.
  const network* previous = nullptr;
};

struct network_outcome {
  status built = ok();  ///< the result of setting up interfaces, addresses and DHCP
  /// The result of applying firewall rules, forwards and the routes to other members.
  status rules_status = ok();
  /// Describes what had to be created, such as "the bridge was missing". For a network that was set
  /// up before, a non-empty value means that it was repaired.
  std::string missing{};
  std::string blocked_by_firewall{};
  string_map member_config{};  ///< keys that this member has chosen
};

/// Builds, checks and tears down one network on this member, by comparing the desired state with
/// the kernel's. Every call blocks and can be repeated.
class network_reconciler {
public:
  network_reconciler() = default;
  network_reconciler(const network_reconciler&) = delete;
  network_reconciler& operator=(const network_reconciler&) = delete;
  virtual ~network_reconciler() = default;

  [[nodiscard]] virtual bool exists(const network& row) const = 0;
  virtual network_outcome reconcile(const network_task& task) = 0;
  virtual status remove(const network& built) = 0;
};

struct network_driver : keeper::driver {
  /// Creates the reconciler for one network of this type.
  /// @param encryption must outlive the reconciler
  std::function<std::unique_ptr<network_reconciler>(const std::string& data_dir,
                                                    wireguard& encryption)>
      create;
  /// Returns the leases of a network on this member. Null if this network type does not assign
  /// addresses.
  std::function<std::vector<lease>(const std::string& data_dir, const network&)> leases;
};

const std::vector<network_driver>& network_drivers();

}  // namespace muster::networks
