#pragma once
#include "schemas/acting_member.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>

namespace muster::networks {

/// Keeps the NIC filters and the NAT rules of proxy devices of this member's running instances in
/// the kernel. It reloads the rules that the instances' helper processes have stored on disk, and
/// takes the same lock as those processes, so it never undoes a stop or a device change. Not
/// thread-safe.
class instance_rules {
public:
  explicit instance_rules(std::string data_dir) : data_dir_(std::move(data_dir)) {}
  /// Reloads the rules that differ from the kernel's. Costs one netlink request while the ruleset
  /// has not changed. Returns the errors by instance.
  std::map<row_key, std::string> reconcile(const acting_member& me);

private:
  std::string data_dir_;
  /// The kernel's counter of nftables changes when the stored rules were last checked against it.
  std::optional<std::uint32_t> generation_;
  /// By instance: a digest of its stored rules and of their form in the kernel after loading.
  std::map<row_key, std::string> digests_;
  std::map<row_key, std::string> errors_;
  std::chrono::steady_clock::time_point retry_at_{};
};

}  // namespace muster::networks
