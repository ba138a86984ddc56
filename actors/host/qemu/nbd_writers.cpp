#include "actors/host/qemu/nbd_writers.hpp"

#include "storage/threads/shared_map.hpp"

namespace muster::instances::vms {

namespace {

struct disk_users {
  std::weak_ptr<void> writer;
  std::weak_ptr<void> mover;
};

storage::shared_map<object_id, disk_users>& current_disk_users() {
  static storage::shared_map<object_id, disk_users> all;
  all.erase_if(
      [](object_id, const disk_users& one) { return one.writer.expired() && one.mover.expired(); });
  return all;
}

}  // namespace

status add_nbd_writer(object_id of, const std::shared_ptr<void>& session) {
  return current_disk_users().update(of, [&](disk_users& users) -> status {
    if (!users.mover.expired()) return fail(errc::busy, "The disk is being moved: try again");
    users.writer = session;
    return ok();
  });
}

result<std::shared_ptr<void>> exclude_nbd_writers(const std::vector<object_id>& all) {
  const auto tokens = std::make_shared<std::vector<std::shared_ptr<void>>>();
  for (const auto id : all) {
    const bool is_free = current_disk_users().update(id, [&](disk_users& users) {
      const auto held = users.mover.lock();
      users.mover = tokens->emplace_back(held ? held : std::make_shared<char>());
      return users.writer.expired();
    });
    if (!is_free)
      return fail(errc::busy,
                  "A disk is exported for writing over NBD: disconnect the client first");
  }
  return std::shared_ptr<void>(tokens);
}

}  // namespace muster::instances::vms
