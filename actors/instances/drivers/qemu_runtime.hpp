#pragma once
#include "actors/instances/drivers/box_runtime.hpp"

namespace muster::instances {

/// Runs virtual machines with QEMU.
class qemu_runtime final : public box_runtime {
public:
  using box_runtime::box_runtime;

  [[nodiscard]] std::pair<std::string, std::string> program() const override;
  status start(const container& c) override;
  status limit(const container& c) override;
  status apply_devices(const container& c) override;
  [[nodiscard]] bool has_devices(const container& c) const override;
  result<int> files(const container& c) override;
};

}  // namespace muster::instances
