#include "actors/host/volume_drivers/lvm/changed_blocks.hpp"

#include "actors/host/process/process.hpp"
#include "actors/host/volume_drivers/common/block_volumes.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/threads/waits.hpp"

#include <array>
#include <cstring>
#include <endian.h>
#include <filesystem>
#include <linux/fs.h>
#include <sstream>
#include <sys/file.h>
#include <sys/ioctl.h>

namespace muster::lvm {

namespace {

constexpr std::uint64_t piece_bytes = 1 << 20;

/// A stream is a sequence of these headers in little-endian order. Data follows a header of the
/// kind `data`.
enum class record_kind : unsigned char { size = 1, data, discard, end };
struct record {
  record_kind kind;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
};

failure io_failure(const std::string& action) {
  return fail(errc::unavailable, "Failed to " + action + ": " + std::strerror(errno));
}

bool write_record(int to, const record& what) {
  const std::array fields{htole64(static_cast<std::uint64_t>(what.kind)), htole64(what.offset),
                          htole64(what.bytes)};
  return storage::write_all(to, {reinterpret_cast<const char*>(fields.data()), sizeof fields});
}

status read_exactly(int from, char* to, std::size_t bytes) {
  for (std::size_t got = 0; got < bytes;) {
    const auto n = ::read(from, to + got, bytes - got);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return fail(errc::unavailable, "the stream of changed blocks ended early");
    got += static_cast<std::size_t>(n);
  }
  return ok();
}

result<record> read_record(int from) {
  std::array<std::uint64_t, 3> fields{};
  MUSTER_TRY(read_exactly(from, reinterpret_cast<char*>(fields.data()), sizeof fields));
  return record{static_cast<record_kind>(le64toh(fields[0])), le64toh(fields[1]),
                le64toh(fields[2])};
}

failure invalid_stream() {
  return fail(errc::corrupt, "the stream of changed blocks has an invalid record");
}

std::optional<std::uint64_t> attribute_in(const std::string& line, const std::string& name) {
  const auto at = line.find(" " + name + "=\"");
  if (at == std::string::npos) return std::nullopt;
  const auto start = at + name.size() + 3;
  return units::number(line.substr(start, line.find('"', start) - start));
}

/// Runs a program on a snapshot of the pool's metadata. A thin pool has at most one such snapshot.
/// The lock file is not empty while the snapshot is muster's, so that another program's snapshot is
/// left alone.
result<std::string> read_metadata(const thin_pool& pool, std::vector<std::string> command) {
  const auto target = pool.device(pool.name) + "-tpool";
  const auto path = "/run/lock/lvm/muster-" + std::filesystem::path(target).filename().string();
  const storage::descriptor lock(
      ::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (lock.fd < 0) return io_failure("open " + path);
  const auto deadline = std::chrono::steady_clock::now() + command_timeout;
  while (::flock(lock.fd, LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK || std::chrono::steady_clock::now() > deadline)
      return io_failure("lock " + path);
    storage::pause(std::chrono::milliseconds(20), "the lock " + path);
  }
  const auto send = [&](const char* message) {
    return host::run_program({"dmsetup", "message", target, "0", message}, command_timeout,
                             package);
  };
  // A killed process may have left its snapshot.
  if (::lseek(lock.fd, 0, SEEK_END) > 0)
    ignore_error(send("release_metadata_snap"), "the killed process may have left no snapshot");
  if (::ftruncate(lock.fd, 1) != 0) return io_failure("write " + path);
  auto output = send("reserve_metadata_snap");
  if (output) {
    command.insert(command.end(), {"--metadata-snap", pool.device(pool.name + "_tmeta")});
    output = host::program_output(command, command_timeout, package);
    MUSTER_TRY(send("release_metadata_snap"));
  }
  return ::ftruncate(lock.fd, 0) == 0 ? output : io_failure("write " + path);
}

}  // namespace

result<block_ranges> parse_ranges(const std::string& xml, std::uint64_t chunk_bytes) {
  block_ranges all;
  std::istringstream lines(xml);
  for (std::string line; std::getline(lines >> std::ws, line);) {
    const auto tag = line.substr(1, line.find_first_of(" >") - 1);
    // A `def` holds mappings that the dumped device refers to.
    if (tag.starts_with('/') || tag == "superblock" || tag == "device" || tag == "diff" ||
        tag == "same" || tag == "def" || tag == "ref")
      continue;
    const bool is_single = tag == "single_mapping";
    const auto begin = attribute_in(line, is_single                ? "origin_block"
                                          : tag == "range_mapping" ? "origin_begin"
                                                                   : "begin");
    const auto length = is_single ? 1 : attribute_in(line, "length");
    if (!begin || !length)
      return fail(errc::corrupt, "the thin pool's metadata has an unexpected line: " + line);
    all.push_back({*begin * chunk_bytes, *length * chunk_bytes, tag == "left_only"});
  }
  if (!xml.ends_with("</superblock>") || chunk_bytes == 0)
    return fail(errc::corrupt, "the thin pool's metadata was not read completely");
  return all;
}

result<block_ranges> changed_ranges(const thin_pool& pool, std::uint64_t chunk_bytes,
                                    std::uint64_t base_id, std::uint64_t thin_id) {
  const auto id = std::to_string(thin_id);
  const auto xml =
      base_id == 0
          ? read_metadata(pool, {"thin_dump", "--dev-id", id})
          : read_metadata(pool, {"thin_delta", "--snap1", std::to_string(base_id), "--snap2", id});
  return xml ? parse_ranges(*xml, chunk_bytes) : xml.error();
}

status send_ranges(const std::string& device, const block_ranges& ranges, int to) {
  const auto size = host::device_size(device);
  MUSTER_TRY(size);
  const storage::descriptor source(::open(device.c_str(), O_RDONLY | O_CLOEXEC));
  bool is_open = write_record(to, {record_kind::size, 0, *size});
  std::string piece;
  for (const auto& range : ranges) {
    const auto end = std::min(range.offset + range.bytes, *size);  // the base may be larger
    if (range.is_discarded && range.offset < end)
      is_open =
          is_open && write_record(to, {record_kind::discard, range.offset, end - range.offset});
    for (auto at = range.offset; is_open && !range.is_discarded && at < end; at += piece.size()) {
      piece.resize(std::min(piece_bytes, end - at));
      if (storage::read_at(source.fd, at, piece.data(), piece.size()) != piece.size())
        return io_failure("read " + device);
      is_open =
          write_record(to, {record_kind::data, at, piece.size()}) && storage::write_all(to, piece);
    }
  }
  return is_open && write_record(to, {record_kind::end}) ? ok() : io_failure("send " + device);
}

result<std::uint64_t> receive_size(int from) {
  const auto first = read_record(from);
  MUSTER_TRY(first);
  return first->kind == record_kind::size ? result<std::uint64_t>(first->bytes) : invalid_stream();
}

status receive_ranges(const std::string& device, int from) {
  const storage::descriptor target(::open(device.c_str(), O_WRONLY | O_CLOEXEC));
  if (target.fd < 0) return io_failure("open " + device);
  for (std::string piece;;) {
    const auto next = read_record(from);
    MUSTER_TRY(next);
    if (next->kind == record_kind::end)
      return ::fsync(target.fd) == 0 ? ok() : io_failure("write " + device);
    if (next->kind == record_kind::discard) {
      // The file system does not use these blocks, so a pool may ignore the request.
      const std::array range{next->offset, next->bytes};
      if (::ioctl(target.fd, BLKDISCARD, range.data()) != 0 && errno != EOPNOTSUPP)
        return io_failure("discard blocks of " + device);
      continue;
    }
    if (next->kind != record_kind::data || next->bytes > piece_bytes) return invalid_stream();
    piece.resize(next->bytes);
    MUSTER_TRY(read_exactly(from, piece.data(), piece.size()));
    if (::lseek(target.fd, static_cast<off_t>(next->offset), SEEK_SET) < 0 ||
        !storage::write_all(target.fd, piece))
      return io_failure("write " + device);
  }
}

}  // namespace muster::lvm
