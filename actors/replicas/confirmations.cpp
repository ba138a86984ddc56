#include "actors/replicas/confirmations.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/resource_lock.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <cstring>
#include <sstream>

namespace muster::replicas {

namespace {

constexpr const char* confirmation_file = "/confirmed";
constexpr std::size_t confirmation_bytes = 64;

}  // namespace

/// Writes the confirmation file. The file has a fixed size and is overwritten in place, so that
/// idle replicas cause no fsync.
status store_confirmation(const std::string& store, const instances::sync_manifest& sync,
                          std::uint64_t at_ms) {
  auto text = std::to_string(sync.of.generation) + " " + std::to_string(sync.number) + " " +
              std::to_string(at_ms);
  text.resize(confirmation_bytes - 1, ' ');
  text += '\n';
  const auto path = store + confirmation_file;
  const storage::descriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (file.fd < 0) return storage::write_file_durably(path, text);
  const storage::resource_lock whole(store + confirmation_file);
  if (storage::write_all(file.fd, text)) return ok();
  return fail(errc::unavailable, "Failed to write " + path + ": " + std::strerror(errno));
}

std::uint64_t confirmed_at_ms(const std::string& store, const instances::sync_manifest& sync) {
  const storage::resource_lock whole(store + confirmation_file);
  const auto text = storage::read_file(store + confirmation_file);
  instances::sync_number of;
  std::uint64_t at_ms = 0;
  std::istringstream fields(text ? *text : std::string{});
  const bool is_of_sync = (fields >> of.generation >> of.number >> at_ms) &&
                          of == instances::sync_number{sync.of.generation, sync.number};
  return is_of_sync ? std::max(at_ms, sync.received_ms) : sync.received_ms;
}

}  // namespace muster::replicas
