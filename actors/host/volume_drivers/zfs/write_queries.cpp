#include "actors/host/volume_drivers/zfs/write_queries.hpp"

#include "actors/host/volume_drivers/zfs/commands.hpp"
#include "actors/host/volume_drivers/zfs/datasets.hpp"
#include "actors/host/volume_drivers/zfs/zpool.hpp"
#include "storage/disk/disk_job.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/shared_map.hpp"

#include <cstring>
#include <dlfcn.h>

namespace muster::zfs {

namespace {

/// The functions of libzfs, libzfs_core and libnvpair that this file uses.
struct library {
  void* (*create_handle)() = nullptr;
  void* (*open_dataset)(void* handle, const char* name, int types) = nullptr;
  void (*close_dataset)(void* dataset) = nullptr;
  int (*read_written)(void* dataset, const char* property, std::uint64_t* bytes) = nullptr;
  int (*sync)(const char* zpool, void* arguments, void** results) = nullptr;
  void* (*create_list)() = nullptr;
  void (*add_flag)(void* list, const char* name, int value) = nullptr;
  void (*free_list)(void* list) = nullptr;
};

std::optional<library> load_library() {
  for (const char* name : {"libzfs.so.6", "libzfs.so.4"}) {  // OpenZFS 2.3 and 2.2
    void* file = ::dlopen(name, RTLD_NOW | RTLD_LOCAL);
    const auto find = [file]<class Function>(Function& to, const char* symbol) {
      to = reinterpret_cast<Function>(::dlsym(file, symbol));
      return to != nullptr;
    };
    library all;
    if (file && find(all.create_handle, "libzfs_init") && find(all.open_dataset, "zfs_open") &&
        find(all.close_dataset, "zfs_close") &&
        find(all.read_written, "zfs_prop_get_written_int") && find(all.sync, "lzc_sync") &&
        find(all.create_list, "fnvlist_alloc") && find(all.add_flag, "fnvlist_add_boolean_value") &&
        find(all.free_list, "fnvlist_free"))
      return all;
  }
  return std::nullopt;
}

struct library_session {
  library calls{};
  void* handle = nullptr;  ///< null if the library is not available
};

/// Returns the library with the handle for one pool. Only one thread at a time may use a handle,
/// and a pool that hangs must not block other pools.
library_session session_for(const std::string& zpool) {
  static const auto loaded = load_library();
  static storage::shared_map<std::string, void*> handles;
  if (!loaded) return {};
  return handles.update(zpool, [](void*& handle) {
    if (!handle) handle = loaded->create_handle();
    return library_session{*loaded, handle};
  });
}

}  // namespace

status sync_zpool(const std::string& zpool) {
  const auto session = session_for(zpool);
  if (!session.handle) return run({"zpool", "sync", zpool});
  const auto sync = [calls = session.calls, zpool] {
    void* arguments = calls.create_list();
    calls.add_flag(arguments, "force", 0);
    const int code = calls.sync(zpool.c_str(), arguments, nullptr);
    calls.free_list(arguments);
    return code == 0 ? ok()
                     : fail(errc::unavailable,
                            "Failed to sync the ZFS pool " + zpool + ": " + std::strerror(code));
  };
  static storage::shared_map<std::string, std::chrono::steady_clock::time_point> last_begun;
  const auto asked = std::chrono::steady_clock::now();
  const storage::resource_lock turn(storage::lock_kind::zfs_sync, zpool, asked + command_timeout);
  if (last_begun.get(zpool) >= asked)
    return ok();  // another caller's sync has covered these writes
  MUSTER_TRY(turn);
  const auto begun = std::chrono::steady_clock::now();
  auto done =
      storage::disk_job("syncing the ZFS pool " + zpool, sync, storage::disk_job::all_descriptors)
          .wait(command_timeout);
  if (done) last_begun.put(zpool, begun);
  return done;
}

result<bool> was_written_since(const std::string& dataset, const std::string& snapshot) {
  constexpr int file_system_or_volume = 1 | 4;
  const auto property = "written" + snapshot;
  const auto zpool = zpool_of(dataset);
  const auto session = session_for(zpool);
  if (!session.handle) {
    const auto written = property_of(dataset, property);
    return written ? result<bool>(*written != "0") : written.error();
  }
  const storage::resource_lock alone(storage::lock_kind::zfs_handle, zpool, command_timeout);
  if (!alone) return fail(errc::timed_out, "Timed out waiting for the ZFS pool " + zpool);
  const auto bytes = std::make_shared<std::uint64_t>();
  const auto query = [session, dataset, property, bytes]() -> status {
    const auto& calls = session.calls;
    void* opened = calls.open_dataset(session.handle, dataset.c_str(), file_system_or_volume);
    const bool was_read = opened && calls.read_written(opened, property.c_str(), bytes.get()) == 0;
    if (opened) calls.close_dataset(opened);
    return was_read ? ok()
                    : fail(errc::unavailable, "Failed to read " + property + " of " + dataset);
  };
  // After a timeout, the job's title keeps later queries from using the handle at the same time.
  const auto done =
      storage::disk_job("querying the ZFS pool " + zpool, query, storage::disk_job::all_descriptors)
          .wait(command_timeout);
  return done ? result<bool>(*bytes != 0) : done.error();
}

}  // namespace muster::zfs
