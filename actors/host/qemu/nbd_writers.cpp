#include "actors/host/qemu/nbd_writers.hpp"

namespace muster::instances::vms {

void nbd_writers::forget_unused_disks() {
  std::erase_if(by_disk_, [](const auto& entry) {
    return entry.second.writer.expired() && entry.second.mover.expired();
  });
}

status nbd_writers::add(object_id disk, const std::shared_ptr<void>& session) {
  const std::scoped_lock lock(mutex_);
  forget_unused_disks();
  auto& users = by_disk_[disk];
  if (!users.mover.expired()) return fail(errc::busy, "The disk is being moved: try again");
  users.writer = session;
  return ok();
}

result<std::shared_ptr<void>> nbd_writers::exclude(const std::vector<object_id>& disks) {
  const auto tokens = std::make_shared<std::vector<std::shared_ptr<void>>>();
  const std::scoped_lock lock(mutex_);
  forget_unused_disks();
  for (const auto disk : disks) {
    auto& users = by_disk_[disk];
    if (!users.writer.expired())
      return fail(errc::busy,
                  "A disk is exported for writing over NBD: disconnect the client first");
    const auto held = users.mover.lock();
    users.mover = tokens->emplace_back(held ? held : std::make_shared<char>());
  }
  return std::shared_ptr<void>(tokens);
}

}  // namespace muster::instances::vms
