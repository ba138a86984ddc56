#include "actors/host/process/process.hpp"
#include "actors/pools/pool_driver.hpp"
#include "actors/pools/pool_places.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"

#include <filesystem>
#include <linux/magic.h>
#include <sys/statfs.h>
#include <unistd.h>

/// The tmpfs storage driver keeps pools in memory. After a reboot they are recreated empty.
namespace muster::keeper {

namespace fs = std::filesystem;

namespace {

constexpr auto memory_time_max = std::chrono::seconds(30);

constexpr std::uint64_t size_min = 1u << 20;

bool is_tmpfs_size(std::string_view v) { return units::bytes(v).value_or(0) >= size_min; }

/// Returns the tmpfs size option: half of the memory by default, at most all of it, and at least
/// the bytes in use.
std::string size_option(const pool_request& w, std::uint64_t held) {
  const auto bytes = units::bytes(w.value("size"));
  if (!bytes) return "size=50%";
  const auto all = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                   static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  return "size=" + std::to_string(std::max(std::min(*bytes, all), held));
}

status mount_tmpfs(const std::string& options, const std::string& place) {
  auto done =
      host::run_program({"mount", "-t", "tmpfs", "-o", options, "muster", place}, memory_time_max);
  return done ? ok() : status(done.error());
}

status create_tmpfs(const pool_request& w, const std::string& place) {
  std::error_code failed;
  fs::create_directories(place, failed);
  if (failed) return fail(errc::refused, "cannot create " + place + ": " + failed.message());
  if (!fs::is_empty(place, failed))
    return fail(errc::refused, place + " holds files that the mount would hide: move them away");
  return mount_tmpfs("mode=0711," + size_option(w, 0), place);
}

/// Resizes the tmpfs and keeps its contents.
status resize_tmpfs(const pool_request& w, const std::string& place) {
  struct statfs on{};
  if (::statfs(place.c_str(), &on) != 0 || on.f_type != TMPFS_MAGIC)
    return fail(errc::refused, "another file system is mounted on " + place);
  const auto held = (on.f_blocks - on.f_bfree) * static_cast<std::uint64_t>(on.f_bsize);
  return mount_tmpfs("remount," + size_option(w, held), place);
}

/// Marks the pool's directory as belonging to this server. An empty tmpfs is treated as a new pool,
/// even if the pool existed before a reboot.
status claim_tmpfs(pool_request w, const std::string& place) {
  std::error_code failed;
  if (fs::is_empty(place, failed)) {
    w.before.reset();
    w.was_made = w.has_mark = false;
  }
  return claim_pool(w, place, true);
}

result<string_map> make_tmpfs_pool(const pool_request& w) {
  if (::geteuid() != 0)
    return fail(errc::refused, "a tmpfs pool needs root: this server runs as an ordinary user");
  const auto place = pool_place(w.data_dir, w.name);
  MUSTER_TRY(is_mount_point(place) ? resize_tmpfs(w, place) : create_tmpfs(w, place));
  MUSTER_TRY(claim_tmpfs(w, place));
  return string_map{};
}

status remove_tmpfs_pool(const pool_request& w) {
  const auto place = pool_place(w.data_dir, w.name);
  if (is_mount_point(place)) {
    MUSTER_TRY(check_no_strangers(place));
    MUSTER_TRY(empty_pool(w.data_dir, place));
    const auto unmount = [&]() -> status {
      MUSTER_TRY(host::run_program({"umount", place}, memory_time_max));
      return ok();
    };
    MUSTER_TRY(unmount_when_idle(unmount));
  }
  std::error_code failed;
  fs::remove(place, failed);
  if (failed) return fail(errc::refused, "cannot remove " + place + ": " + failed.message());
  return ok();
}

}  // namespace

pool_driver tmpfs_driver() {
  pool_driver d;
  d.name = "tmpfs";
  d.keys = {{"size",
             {"string", is_tmpfs_size},
             effect::acts,
             secrecy::harmless,
             tenant_access::denied,
             "Maximum memory that the pool uses; it is never set below the current usage. Default: "
             "half of the host's memory. A reboot empties the pool"}};
  d.since_level = required_level(feature::tmpfs_pools);
  d.programs = {"mount"};
  d.make = make_tmpfs_pool;
  d.remove = remove_tmpfs_pool;
  return d;
}

}  // namespace muster::keeper
