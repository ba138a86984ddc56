#include "storage/driver_pools/volume_pools.hpp"

#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <filesystem>
#include <sys/vfs.h>

namespace muster::storage {

namespace {

std::string bookkeeping_file(const std::string& pool_directory, const char* name) {
  return pool_directory + "/" + volume_pool_files + "/" + name;
}

status write_if_changed(const std::string& path, const std::string& text) {
  const auto stored = read_file(path);
  return stored && *stored == text ? ok() : write_file_durably(path, text);
}

}  // namespace

std::optional<volume_pool> volume_pool_at(const std::string& path) {
  struct statfs disk{};
  if (::statfs(path.c_str(), &disk) != 0 ||
      std::ranges::none_of(registered_volume_drivers, [&](const auto* driver) {
        return driver->facts().file_system_type == disk.f_type;
      }))
    return std::nullopt;
  std::error_code failed;
  const auto real = std::filesystem::canonical(path, failed).string();
  const auto pools = std::string(paths::pools) + "/";
  // The outermost match counts, because an instance can create any name within its files.
  for (auto at = real.find(pools); at != std::string::npos; at = real.find(pools, at + 1)) {
    const auto directory = real.substr(0, real.find('/', at + pools.size()));
    const auto text = read_file(bookkeeping_file(directory, "driver"));
    for (const auto* driver : registered_volume_drivers)
      if (const auto prefix = std::string(driver->facts().name) + " ";
          text && text->starts_with(prefix))
        return volume_pool{driver, directory, text->substr(prefix.size())};
  }
  return std::nullopt;
}

status register_volume_pool(const volume_pool& pool) {
  std::error_code failed;
  std::filesystem::create_directories(pending_directory(pool), failed);
  if (failed)
    return fail(errc::refused,
                "Failed to create " + pending_directory(pool) + ": " + failed.message());
  return write_if_changed(bookkeeping_file(pool.directory, "driver"),
                          std::string(pool.driver->facts().name) + " " + pool.location);
}

std::string pending_directory(const volume_pool& pool) {
  return bookkeeping_file(pool.directory, "pending");
}

status store_capacity(const volume_pool& pool, std::uint64_t bytes) {
  constexpr std::uint64_t mib = 1 << 20;  // rounding keeps an idle pool from being written to
  return write_if_changed(bookkeeping_file(pool.directory, "capacity"),
                          std::to_string(bytes / mib * mib));
}

std::uint64_t capacity_of(const volume_pool& pool) {
  const auto text = read_file(bookkeeping_file(pool.directory, "capacity"));
  return text ? units::number(*text).value_or(0) : 0;
}

}  // namespace muster::storage
