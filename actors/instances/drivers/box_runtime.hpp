#pragma once
#include "actors/instances/drivers/drivers.hpp"

namespace muster::instances {

/// The part of a runtime that only sends a command to muster-box, and is therefore the same for LXC
/// and QEMU.
class box_runtime : public instance_runtime {
public:
  box_runtime(std::shared_ptr<instance_processes> processes, std::shared_ptr<instance_store> store)
      : processes_(std::move(processes)), store_(std::move(store)) {}

  status start(const container& c) override;
  status stop(const container& c, bool force, int timeout_s) override;
  status freeze(const container& c, bool on) override;
  status apply_devices(const container& c) override;
  status clean_up(const container& c) override;
  result<pid_t> exec(const container& c, const exec_spec& what,
                     const host::child_io& io) const override;

protected:
  [[nodiscard]] instance_processes& processes() const { return *processes_; }
  [[nodiscard]] instance_store& store() const { return *store_; }

private:
  status run(const container& c, const box::request& command, std::chrono::milliseconds deadline,
             int* exit_code = nullptr);

  const std::shared_ptr<instance_processes> processes_;
  const std::shared_ptr<instance_store> store_;
};

}  // namespace muster::instances
