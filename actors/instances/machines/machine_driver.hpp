#pragma once
#include "actors/instances/lxc/lxc_driver.hpp"

namespace muster::instances::machines {

/// Virtual machines beside containers. Both have the same directories, trees and processes to look
/// at, and helpers know both by the same verbs (machine_verbs.hpp): here is what differs in
/// musterd.
class machine_driver final : public lxc_driver {
public:
  using lxc_driver::lxc_driver;

  [[nodiscard]] std::pair<std::string, std::string> program() const override;
  status create(const container& c) override;
  status start(const container& c) override;
  status limit(const container& c) override;
  [[nodiscard]] bool fits(const container& c) const override;
  status bring_unpacked(const container& c, object_id from) override;
  result<int> files(const container& c) override;
  void spread_over_cpus(const std::map<object_id, string_map>& configs) override;
};

/// Whether machines that start here have KVM. Blocks for some seconds the first time.
/// @errors errc::refused says why not
status check_kvm();

}  // namespace muster::instances::machines
