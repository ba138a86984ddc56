#pragma once
#include "schemas/passthrough.hpp"

#include <set>

namespace muster::state {

/// Which uses by other instances make a host device unavailable. Each value includes the one
/// before.
enum class device_usage : unsigned char {
  ignored,
  current,     ///< the claims of VMs, and the devices of containers that are meant to run
  starting,    ///< the devices that VMs will claim because they are about to start
  configured,  ///< the devices that stopped instances would use
};

/// Assigns the reported devices of one member to instances. The state machine, the scheduler and
/// the failover verdict all decide with this class. Does no I/O.
class device_pool {
public:
  /// @param except an instance whose own use is not counted
  device_pool(const state_view& s, member_id on, device_usage counted, object_id except = {});

  /// Marks the host devices for the request as used, and returns them in the form of
  /// `instance::claims`.
  /// @errors errc::refused, with a clause that names the device and the reason. The pool is then
  /// unchanged
  result<string_map> take(const device_request& request);

  /// Like `take`, for another instance. If that instance lacks a device, it cannot start and uses
  /// nothing.
  void reserve(const device_request& request) {
    ignore_error(take(request), "an instance that lacks a device cannot start, and uses none");
  }

private:
  [[nodiscard]] std::string obstacle(const host_device& candidate, bool is_exclusive) const;
  status select(const std::string& name, const string_map& device, bool is_exclusive,
                string_map& chosen) const;

  std::vector<host_device> devices_;
  std::set<std::string> claimed_;  ///< the addresses of the devices that VMs hold
  std::set<std::string> shared_;   ///< the addresses of the devices that containers use
};

/// Returns why the instance would not get its host devices on the member; empty if it would.
std::string device_obstacle(const state_view& s, const instance& row, member_id on,
                            device_usage counted);

}  // namespace muster::state
