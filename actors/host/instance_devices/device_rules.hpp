#pragma once
#include "actors/host/net/nftables.hpp"
#include "schemas/box/container.hpp"
#include "storage/disk/descriptor.hpp"

#include <memory>

/// The firewall rules of an instance's devices: NIC filters, and proxy devices with `nat`. The
/// helper process loads them and stores them in the instance's directory, from where musterd
/// restores them when they are missing in the kernel.
namespace muster::instances {

struct device_rules {
  enum class kind : unsigned char { filter, forward };
  kind of = kind::filter;
  std::string device;
  /// For a NIC filter, the suffix of its chain names; for a proxy device, "LISTEN CONNECT".
  std::string subject{};
  /// The nft commands that create or replace the rules; empty in files of earlier releases.
  std::string commands{};
};

/// The stored rules of one instance. The object holds a lock, so nothing else can change the rules
/// while it exists.
class stored_rules {
public:
  /// Locks the rules in an instance's directory. Waits for the lock, which is held for at most one
  /// run of nft.
  /// @errors errc::not_found
  static result<stored_rules> lock(const std::string& directory);
  /// Reads all stored rules of an instance. Unless the caller holds the lock, the result may
  /// already be outdated.
  static std::vector<device_rules> read(const std::string& directory);

  [[nodiscard]] std::optional<device_rules> find(device_rules::kind of,
                                                 const std::string& device) const;
  [[nodiscard]] status store(const device_rules& rules) const;
  /// Stores the rules and loads them into the kernel.
  [[nodiscard]] status apply(const device_rules& rules) const;
  /// Deletes a device's rules from the kernel and from the directory. If the kernel's deletion
  /// fails, the rules stay stored for a later attempt.
  [[nodiscard]] status remove(device_rules::kind of, const std::string& device) const;

private:
  stored_rules(std::string directory, int descriptor)
      : directory_(std::move(directory)),
        lock_(std::make_unique<storage::descriptor>(descriptor)) {}
  std::string directory_;
  std::unique_ptr<storage::descriptor> lock_;
};

/// Returns the filter rules of a NIC.
/// @param former_name an additional, temporary name of the NIC's host-side interface
result<device_rules> filter_of(const container& c, const nic& n,
                               const std::string& former_name = {});
result<device_rules> forward_of(const container& c, const proxy& p);
host_net::table_name table_of(const std::string& directory, const device_rules& rules);
/// Deletes tracked UDP flows to a proxy's listen address that do not lead to its target.
status delete_misdirected_flows(const device_rules& rules);

/// Loads the NIC's filter, or removes it if the NIC has none.
status apply_filter(const container& c, const nic& n, const std::string& former_name = {});
status apply_forward(const container& c, const proxy& p);
bool has_forward(const container& c, const std::string& device);
status remove_device_rules(const std::string& directory, device_rules::kind of,
                           const std::string& device);
/// Removes the rules of this kind for all devices of an instance. Rules that cannot be removed stay
/// stored for the next call.
void remove_all_device_rules(const std::string& directory, device_rules::kind of);

}  // namespace muster::instances
