#pragma once
#include "actors/workflows/volumes/volume_work.hpp"

/// Consistent copies of a custom volume that instances may be writing to.
namespace muster::workflows {

/// Copies the volume's files at one point in time. Instances that use it are paused meanwhile.
/// @param kept_lock receives the lock of a volume that no running instance uses, instead of its
/// release after the copy
status copy_consistently(const context& ctx, const caller& by, const volume& v,
                         const volumes::place& to,
                         std::optional<volumes::volume_lock>* kept_lock = nullptr);

/// Gives access to files of a volume that do not change while this object lives: either the locked
/// volume itself, or a temporary copy that is deleted with this object.
class stable_copy {
public:
  static result<std::unique_ptr<stable_copy>> take(const context& ctx, const caller& by,
                                                   const volume& v);
  stable_copy(volumes::place files, volumes::volume_lock held, bool is_copy)
      : files_(std::move(files)), held_(std::move(held)), is_copy_(is_copy) {}
  stable_copy(const stable_copy&) = delete;
  stable_copy& operator=(const stable_copy&) = delete;
  ~stable_copy();
  [[nodiscard]] const volumes::place& files() const { return files_; }

private:
  volumes::place files_;
  volumes::volume_lock held_;
  bool is_copy_;
};

/// Returns the instances of this member that use the volume, and are running or supposed to be
/// running.
std::vector<row_key> running_users(const context& ctx, const volume& v);
/// Returns the VM among `users` that has the block volume open for writing. That VM's QEMU can copy
/// the volume without a pause: see `instances::vms::copy_disks`.
std::optional<instances::container> vm_writing_to(const context& ctx, const volumes::place& files,
                                                  const std::vector<row_key>& users);

}  // namespace muster::workflows
