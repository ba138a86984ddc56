#include "actors/instances/shared/base_images.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/driver_pools/shared_storage.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/threads/resource_lock.hpp"

#include <cstring>

namespace muster::instances {

namespace {

failure archive_failure(const char* action, const std::string& file) {
  return fail(errc::unavailable,
              std::string("Failed to ") + action + " " + file + ": " + std::strerror(errno));
}

/// Calls `work` with the name of a temporary file, unless the instance has no base image.
status with_archive(const storage::volume_pool& pool, const container& c,
                    const std::function<status(const std::string&)>& work) {
  if (c.is_machine() || c.image == no_image) return ok();
  const auto file = pool.directory + "/" + storage::volume_pool_files + "/" + c.image + ".tar";
  const storage::resource_lock alone(storage::lock_kind::base_image_transfer, file,
                                     std::chrono::minutes(30));
  if (!alone)
    return fail(errc::busy, "timed out waiting for another transfer of the image " + c.image);
  ::unlink(file.c_str());
  auto done = work(file);
  ::unlink(file.c_str());
  return done;
}

}  // namespace

status store_base_image(instance_store& store, const storage::volume_pool& pool,
                        const container& c) {
  return with_archive(pool, c, [&](const std::string& file) -> status {
    const auto stored = pool.driver->shared()->list_files(pool);
    if (!stored || stored->contains(c.image)) return stored ? ok() : stored.error();
    const storage::descriptor archive(
        ::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    const auto packed = store.send_image(c, [&](std::string_view part) -> status {
      MUSTER_TRY(storage::check_room(c.data_dir, part.size()));
      return storage::write_all(archive.fd, part) ? ok() : archive_failure("write", file);
    });
    return packed ? pool.driver->shared()->store_file(pool, c.image, file) : packed;
  });
}

status load_base_image(instance_store& store, const storage::volume_pool& pool,
                       const container& c) {
  return with_archive(pool, c, [&](const std::string& file) -> status {
    if (::access(unpacked_directory(c.data_dir, c.pool, c.image).c_str(), F_OK) == 0) return ok();
    MUSTER_TRY(pool.driver->shared()->load_file(pool, c.image, file));
    const storage::descriptor archive(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
    return store.receive_image(c, [&](const part_sink& take) -> status {
      std::string part(1 << 20, 0);
      for (std::uint64_t at = 0;; at += part.size()) {
        const auto got = storage::read_at(archive.fd, at, part.data(), part.size());
        if (!got) return archive_failure("read", file);
        if (*got == 0) return ok();
        MUSTER_TRY(take({part.data(), *got}));
      }
    });
  });
}

}  // namespace muster::instances
