#pragma once
#include "actors/keeper/driver.hpp"
#include "actors/networks/rules/network_model.hpp"

#include <memory>

/// The network types. Each has a file in this directory and a row in network_drivers.cpp. What the
/// Raft log and instances need to know about a type is in schemas/network_kinds.hpp.
namespace muster::networks {

class wireguard;

/// An address that a network has given out on this member.
struct lease {
  std::string hostname;  ///< empty: the client sent none
  std::string hwaddr;
  std::string address;
  const char* type = "dynamic";  ///< or "static", "gateway"
};

/// The desired state of one network on this member.
struct network_task {
  const network_model& model;
  const std::string& cluster;  ///< uuid
  bool is_model_new = false;
  /// The network as it was last built here, with this member's keys; null if it never was.
  const network* previous = nullptr;
};

struct network_outcome {
  status built = ok();     ///< interfaces, addresses and DHCP
  status in_force = ok();  ///< rules, forwards and the routes to other members
  /// What had to be created: "it was gone". For a network that was built before, it is a repair.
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
  /// @param encryption outlives the reconciler
  std::function<std::unique_ptr<network_reconciler>(const std::string& data_dir,
                                                    wireguard& encryption)>
      create;
  /// Null if the network does not give out addresses.
  std::function<std::vector<lease>(const std::string& data_dir, const network&)> leases;
};

const std::vector<network_driver>& network_drivers();

}  // namespace muster::networks
