#include "storage/driver_pools/volume_pools.hpp"

#include "schemas/expanded.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/identity.hpp"

#include <filesystem>
#include <sstream>
#include <unistd.h>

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

std::string pool_setting(const volume_pool& pool, const std::string& key) {
  const auto text = read_file(bookkeeping_file(pool.directory, "settings"));
  return text ? value_in(keys_in_lines(*text), key) : "";
}

status register_volume_pool(const volume_pool& pool, const string_map& config) {
  std::error_code failed;
  std::filesystem::create_directories(pending_directory(pool), failed);
  if (failed)
    return fail(errc::refused,
                "Failed to create " + pending_directory(pool) + ": " + failed.message());
  auto settings = config;
  std::erase_if(settings, [&](const auto& item) {
    return !item.first.starts_with(pool.driver->facts().name);
  });
  MUSTER_TRY(
      write_if_changed(bookkeeping_file(pool.directory, "settings"), keys_as_lines(settings)));
  return write_if_changed(bookkeeping_file(pool.directory, "driver"),
                          std::string(pool.driver->facts().name) + " " + pool.location);
}

std::string pending_directory(const volume_pool& pool) {
  return bookkeeping_file(pool.directory, "pending");
}

std::optional<volume_pool> shared_pool_at(const std::string& path) {
  const auto pool = volume_pool_at(path);
  return pool && pool->driver->shared() ? pool : std::nullopt;
}

/// The target of a symbolic link needs no data block, so it can be written in a full thin pool.
status update_stored_space(const volume_pool& pool) {
  const auto space = pool.driver->measure(pool);
  MUSTER_TRY(space);
  constexpr std::uint64_t mib = 1 << 20;  // rounding keeps an idle pool from being written to
  auto text = std::to_string(space->total / mib * mib);
  if (space->free) text += " " + std::to_string(*space->free / mib * mib);
  const auto link = bookkeeping_file(pool.directory, "space");
  const auto unfinished = link + "." + std::to_string(::gettid());
  std::error_code failed;
  if (std::filesystem::read_symlink(link, failed) == text) return ok();
  std::filesystem::remove(unfinished, failed);
  std::filesystem::create_symlink(text, unfinished, failed);
  if (!failed) std::filesystem::rename(unfinished, link, failed);
  return failed ? fail(errc::refused, "Failed to write " + link + ": " + failed.message()) : ok();
}

pool_space stored_space(const volume_pool& pool) {
  std::error_code missing;
  std::istringstream numbers(
      std::filesystem::read_symlink(bookkeeping_file(pool.directory, "space"), missing));
  pool_space space;
  if (std::uint64_t free = 0; numbers >> space.total >> free) space.free = free;
  return space;
}

status store_outage(const volume_pool& pool, const std::string& reason) {
  return write_if_changed(bookkeeping_file(pool.directory, "outage"), reason);
}

std::string outage_of(const volume_pool& pool) {
  const auto reason = read_file(bookkeeping_file(pool.directory, "outage"));
  return reason ? *reason : "";
}

}  // namespace muster::storage
