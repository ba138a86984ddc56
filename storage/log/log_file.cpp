#include "storage/log/log_file.hpp"

#include "storage/disk/log_pace.hpp"
#include "storage/log/log_record.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>

namespace muster::storage {

namespace {

constexpr int buffered = O_WRONLY | O_DSYNC;

failure refused(const std::string& path) {
  return fail(errc::corrupt, "failed to write to " + path + ": " + std::strerror(errno));
}

std::size_t block_of(std::size_t offset) {
  return offset / log_file::block_bytes * log_file::block_bytes;
}
std::size_t whole_blocks(std::size_t bytes) { return block_of(bytes + log_file::block_bytes - 1); }

/// All of it, or false and why in errno.
bool put(disk_file& file, std::string_view bytes, std::size_t offset) {
  while (!bytes.empty()) {
    const auto n = file.write(bytes, offset);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(n));
    offset += static_cast<std::size_t>(n);
  }
  return true;
}

status put_zeros(disk_file& file, const std::string& path, std::size_t from, std::size_t to) {
  const std::string zeros(small_piece_bytes, '\0');
  while (from < to) {
    const auto bytes = std::min(zeros.size(), to - from);
    if (!put(file, std::string_view(zeros).substr(0, bytes), from)) return refused(path);
    if (file.write_back(from, bytes) != 0) return refused(path);
    from += bytes;
  }
  return file.sync() == 0 ? ok() : status(refused(path));
}

/// Its names are on the disk.
status sync_folder(log_disk& disk, const std::string& folder) {
  disk_file names(disk, folder, O_RDONLY | O_DIRECTORY);
  return names.is_open() && names.sync() == 0 ? ok() : status(refused(folder));
}

}  // namespace

std::string log_file::path_of(const std::string& folder, std::uint64_t number) {
  char name[32];
  std::snprintf(name, sizeof name, "/%016llx.log", static_cast<unsigned long long>(number));
  return folder + name;
}

std::set<std::uint64_t> log_file::numbers_in(log_disk& disk, const std::string& folder) {
  std::set<std::uint64_t> all;
  for (const auto& name : disk.names_in(folder)) {
    const auto number = std::strtoull(name.c_str(), nullptr, 16);
    if (folder + "/" + name == path_of(folder, number)) all.insert(number);
  }
  return all;
}

status log_file::remove_all(log_disk& disk, const std::string& folder,
                            const std::set<std::uint64_t>& numbers) {
  for (const auto number : numbers)
    if (const auto path = path_of(folder, number); disk.remove(path) != 0)
      return fail(errc::refused, "failed to delete " + path + ": " + std::strerror(errno));
  return sync_folder(disk, folder);
}

log_file::log_file(disk_file file, std::string path, std::uint64_t number, std::size_t size_bytes)
    : file_(std::move(file)), path_(std::move(path)), number_(number), size_bytes_(size_bytes) {
  make_room(16 * block_bytes);
}

result<std::unique_ptr<log_file>> log_file::make(log_disk& disk, const std::string& folder,
                                                 std::uint64_t number, std::size_t size_bytes) {
  const auto path = path_of(folder, number);
  const auto size = whole_blocks(size_bytes);
  {
    disk_file file(disk, path, O_WRONLY | O_CREAT | O_TRUNC);
    if (!file.is_open()) return refused(path);
    if (auto filled = put_zeros(file, path, 0, size); !filled) return filled.error();
  }
  if (auto synced = sync_folder(disk, folder); !synced) return synced.error();
  return open(disk, folder, number, size, {});
}

status log_file::cut(log_disk& disk, const std::string& folder, std::uint64_t number,
                     std::size_t end, std::size_t size_bytes) {
  const auto path = path_of(folder, number);
  disk_file file(disk, path, O_WRONLY);
  return file.is_open() ? put_zeros(file, path, end, size_bytes) : status(refused(path));
}

result<std::unique_ptr<log_file>> log_file::open(log_disk& disk, const std::string& folder,
                                                 std::uint64_t number, std::size_t size_bytes,
                                                 std::string_view written) {
  const auto path = path_of(folder, number);
  disk_file file(disk, path, O_WRONLY | O_DSYNC | O_DIRECT);
  const bool is_direct = file.is_open();
  if (!is_direct && (errno != EINVAL || !file.reopen(path, buffered))) return refused(path);
  std::unique_ptr<log_file> opened(
      new log_file(std::move(file), path, number, block_of(size_bytes)));
  opened->is_direct_ = is_direct;
  opened->synced_ = opened->end_ = block_of(written.size());
  opened->append(written.substr(block_of(written.size())));
  opened->synced_ = written.size();
  return opened;
}

void log_file::make_room(std::size_t bytes) {
  if (bytes <= blocks_bytes_) return;
  const auto wanted = whole_blocks(std::max(bytes, 2 * blocks_bytes_));
  std::unique_ptr<char, release> next(static_cast<char*>(std::aligned_alloc(block_bytes, wanted)));
  MUSTER_ENSURE(next != nullptr, "failed to allocate memory for a log record");
  if (blocks_) std::memcpy(next.get(), blocks_.get(), end_ - block_of(synced_));
  blocks_ = std::move(next);
  blocks_bytes_ = wanted;
}

void log_file::append(std::string_view bytes) {
  if (bytes.empty()) return;
  const auto held = end_ - block_of(synced_);
  make_room(whole_blocks(held + bytes.size()));
  std::memcpy(blocks_.get() + held, bytes.data(), bytes.size());
  end_ += bytes.size();
}

void log_file::write(std::string& record) {
  end_record(record, number_, end_);
  MUSTER_ENSURE(record.size() <= room_bytes(), "a log record must fit into its file");
  append(record);
}

/// The first block holds what was synced before, too; written again, its bytes are the same.
status log_file::sync() {
  const auto from = block_of(synced_);
  const auto held = end_ - from;
  std::memset(blocks_.get() + held, 0, whole_blocks(held) - held);
  const std::string_view blocks(blocks_.get(), whole_blocks(held));
  if (!put(file_, blocks, from)) {
    // A disk of larger blocks opens the file and refuses what is not a whole one of them.
    const bool is_too_small = errno == EINVAL && std::exchange(is_direct_, false);
    if (!is_too_small || !file_.reopen(path_, buffered) || !put(file_, blocks, from))
      return refused(path_);
  }
  synced_ = end_;
  note_log_sync();
  const auto kept = block_of(end_) - from;
  std::memmove(blocks_.get(), blocks_.get() + kept, held - kept);
  return ok();
}

}  // namespace muster::storage
