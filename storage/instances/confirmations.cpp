#include "storage/instances/confirmations.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <cstring>
#include <sstream>
#include <sys/stat.h>

namespace muster::instances {

namespace {

constexpr const char* confirmation_file = "/confirmed";
constexpr const char* runtime_confirmations = "/run/muster-replicas/";

std::string runtime_file_of(const std::string& store) {
  return runtime_confirmations + sha256_hex(store);
}

/// Returns the contents of a confirmation file. The size is fixed, so that the file can be
/// overwritten in place.
std::string confirmation_text(const sync_number& sync, std::uint64_t at_ms) {
  constexpr std::size_t confirmation_bytes = 64;
  auto text = std::to_string(sync.generation) + " " + std::to_string(sync.number) + " " +
              std::to_string(at_ms);
  text.resize(confirmation_bytes - 1, ' ');
  return text + '\n';
}

std::uint64_t read_confirmation(const std::string& path, const sync_manifest& sync) {
  const auto text = storage::read_file(path);
  sync_number of;
  std::uint64_t at_ms = 0;
  std::istringstream fields(text ? *text : std::string{});
  const bool is_of_sync = (fields >> of.generation >> of.number >> at_ms) &&
                          of == sync_number{sync.of.generation, sync.number};
  return is_of_sync ? std::max(at_ms, sync.received_ms) : sync.received_ms;
}

}  // namespace

status store_confirmation(const std::string& store, const sync_number& sync, std::uint64_t at_ms) {
  const auto path = runtime_file_of(store);
  const auto text = confirmation_text(sync, at_ms);
  const storage::resource_lock whole(storage::lock_kind::confirmation, path,
                                     storage::brief_lock_timeout);
  MUSTER_TRY(whole);
  const storage::descriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (file.fd < 0) {
    ::mkdir(runtime_confirmations, 0700);
    return storage::write_passing_file(path, text);
  }
  if (storage::write_all(file.fd, text)) return ok();
  return fail(errc::unavailable, "Failed to write " + path + ": " + std::strerror(errno));
}

status persist_confirmation(const std::string& store, const sync_manifest& sync,
                            std::uint64_t at_ms, std::uint64_t lag_max_ms) {
  const auto path = store + confirmation_file;
  const storage::resource_lock one_at_a_time(storage::lock_kind::confirmation, path,
                                             storage::brief_lock_timeout);
  MUSTER_TRY(one_at_a_time);
  if (at_ms <= read_confirmation(path, sync) + lag_max_ms) return ok();
  return storage::write_file_durably(path,
                                     confirmation_text({sync.of.generation, sync.number}, at_ms));
}

std::uint64_t confirmed_at_ms(const std::string& store, const sync_manifest& sync) {
  const auto on_disk = read_confirmation(store + confirmation_file, sync);
  const auto path = runtime_file_of(store);
  const storage::resource_lock whole(storage::lock_kind::confirmation, path,
                                     storage::brief_lock_timeout);
  return whole ? std::max(on_disk, read_confirmation(path, sync)) : on_disk;
}

void forget_confirmation(const std::string& store) { ::unlink(runtime_file_of(store).c_str()); }

}  // namespace muster::instances
