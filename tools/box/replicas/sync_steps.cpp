#include "tools/box/replicas/sync_steps.hpp"

#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/file_server_locks.hpp"
#include "storage/instances/position_files.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;
constexpr const char* waiting_name = "/waiting";

}  // namespace

result<sync_manifest> read_manifest_from(int fd) {
  constexpr std::size_t bytes_max = 1U << 20;
  const auto end = "\n" + std::string(sync_end);
  std::string text;
  while (!text.ends_with(end)) {
    // Read as many bytes as the manifest is certain to have left.
    auto matched = end.size() - 1;
    while (!text.ends_with(std::string_view(end).substr(0, matched))) --matched;
    std::string part(end.size() - matched, '\0');
    const auto n = ::read(fd, part.data(), part.size());
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0 || text.size() >= bytes_max)
      return fail(errc::corrupt, "the received data is not a replica sync");
    text.append(part, 0, static_cast<std::size_t>(n));
  }
  return parse_sync_manifest(text);
}

/// Prefers the file system's own accounting of a directory, which is also correct for compressed or
/// shared data.
status print_sizes(const std::vector<std::string>& directories) {
  for (const auto& directory : directories) {
    const auto counted = storage::bytes_in(directory);
    const auto bytes = counted ? counted->used : storage::allocated_bytes(directory);
    if (!storage::write_all(STDOUT_FILENO, std::to_string(bytes) + "\n"))
      return fail(errc::unavailable, "Failed to report sizes: the output stream was closed");
  }
  return ok();
}

status end_file_sessions(const std::string& directory) {
  const auto lock = container_lock::take(directory);
  return lock ? end_file_servers(directory) : lock.error();
}

result<container_lock> lock_store(const std::string& store) {
  if (auto at_once = container_lock::take(store, container_lock::when_held::refuse);
      at_once || at_once.error().code != errc::busy) {
    record_waiting(store, false);
    return at_once;
  }
  process_mark who;
  std::ifstream(store + waiting_name) >> who.pid >> who.since;
  if (who.pid > 1 && is_alive(who)) {
    constexpr int end_time_max_ms = 5000;
    const auto child = child_of(who.pid);
    if (child) begin_kill(*child, SIGKILL);
    begin_kill(who, SIGKILL);
    if (child) wait_until_ended(*child, end_time_max_ms);
  }
  return container_lock::take(store);
}

void record_waiting(const std::string& store, bool waits) {
  if (const auto self = waits ? mark_of(::getpid()) : std::nullopt)
    std::ofstream(store + waiting_name) << self->pid << ' ' << self->since << '\n';
  else
    ::unlink((store + waiting_name).c_str());
}

result<sync_manifest> accept_sync(const std::string& store, std::uint64_t received_ms) {
  record_waiting(store, true);
  auto note = read_manifest_from(STDIN_FILENO);
  MUSTER_TRY(note);
  const auto held = load_sync_manifest(store, manifest_name);
  const auto before = held ? std::optional(*held) : std::nullopt;
  if (before && (before->cluster != note->cluster || before->instance != note->instance))
    return fail(errc::refused, store + " holds the replica of another instance: move it away");
  if (!may_follow(before, *note))
    return fail(errc::changed, "the replica has already received a later sync");
  MUSTER_TRY(storage::check_room(store, 0));
  note->received_ms = received_ms;
  return note;
}

namespace {

/// Renames `source` to `target`. An earlier `target` ends up at `source`, or at `spare` if the file
/// system cannot exchange directories atomically.
status replace_directory(const std::string& source, const std::string& target,
                         const std::string& spare) {
  if (::renameat2(AT_FDCWD, source.c_str(), AT_FDCWD, target.c_str(), RENAME_EXCHANGE) == 0)
    return ok();
  if (errno != ENOENT && errno != EINVAL) return creation_failure(target);
  if (::rename(target.c_str(), spare.c_str()) != 0 && errno != ENOENT)
    return creation_failure(spare);
  if (::rename(source.c_str(), target.c_str()) == 0) return ok();
  auto why = creation_failure(target);
  (void)::rename(spare.c_str(), target.c_str());
  return why;
}

}  // namespace

status prepare_arrival(const std::string& directory,
                       const std::function<status(const std::string&)>& fill) {
  const auto arrived = directory + "/" + arrived_name;
  const auto temporary = arrived + ".new";
  const auto replaced = arrived + ".old";
  std::error_code failed;
  for (const auto& leftover : {temporary, replaced}) {
    storage::remove_tree(leftover, failed);
    if (failed) return fail(errc::refused, "cannot remove " + leftover + ": " + failed.message());
  }
  std::filesystem::create_directories(temporary + "/snapshots", failed);
  if (failed) return fail(errc::refused, "cannot create " + temporary + ": " + failed.message());
  auto done = fill(temporary);
  if (done) done = replace_directory(temporary, arrived, replaced);
  if (done) {
    // If the rename is not durable, a crash may bring the earlier files back, so they must stay.
    MUSTER_TRY(storage::sync_directory(directory));
  }
  // Nothing reads these directories, so a failure to remove them does not fail this call.
  for (const auto& leftover : {temporary, replaced}) storage::remove_tree(leftover, failed);
  return done;
}

status install_volume_directory(const std::string& incoming, const std::string& there,
                                container_identity who, const std::string& data_dir) {
  constexpr mode_t passage = 0711;
  const auto above = fs::path(there).parent_path();
  std::error_code failed;
  fs::create_directories(above, failed);
  ::chmod(above.c_str(), passage);
  for (const char* of_old : {record_name, replaced_name, lost_name})
    fs::remove(incoming + of_old, failed);
  // The snapshot of a subvolume includes the position, which a recorded promotion outranks.
  MUSTER_TRY(forget_position(incoming));
  who.birth = storage::record_creation(data_dir, there);
  MUSTER_TRY(store_container_identity(incoming, who));
  if (storage::rename_tree(incoming, there) != 0) return creation_failure(there);
  return storage::sync_directory(above);
}

}  // namespace muster::instances
