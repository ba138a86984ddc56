#include "storage/snapshots/backup_file.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/steady_file.hpp"
#include "storage/identity.hpp"

#include <cstring>
#include <filesystem>
#include <sstream>

namespace muster::storage {

namespace {

constexpr const char* title = "muster-backup-1";
constexpr std::size_t line_bytes_max = 128;
constexpr std::size_t pair_bytes_max = 256u << 10;

failure damaged(const std::string& path, const std::string& why) {
  return fail(errc::corrupt, path + " is not a complete backup: " + why);
}

std::string head_of(const snapshot_manifest& what, const std::string& pair) {
  return std::string(title) + " " + std::to_string(what.bytes().size()) + " " +
         std::to_string(pair.size()) + " " + sha256_hex(what.bytes() + pair) + "\n" + what.bytes() +
         pair;
}

status write_parts(steady_file& file, const snapshot_manifest& what, const std::string& pair,
                   const std::function<result<std::string>(std::size_t)>& chunk) {
  if (auto written = file.append(head_of(what, pair)); !written) return written;
  for (std::size_t n = 0; n < what.chunks().size(); ++n) {
    auto content = chunk(n);
    if (!content) return content.error();
    if (!what.is_chunk(n, *content))
      return fail(errc::corrupt, "a received chunk of the state is damaged; no backup was saved");
    if (auto written = file.append(*content); !written) return written;
  }
  return file.sync();
}

}  // namespace

status backup_file::write(const std::string& path, const snapshot_manifest& what,
                          const std::string& pair,
                          const std::function<result<std::string>(std::size_t n)>& chunk) {
  const auto making = path + ".new";
  const int fd = ::open(making.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return fail(errc::refused, "cannot create " + making + ": " + std::strerror(errno));
  steady_file file(making, fd);
  auto done = write_parts(file, what, pair, chunk);
  if (done && ::rename(making.c_str(), path.c_str()) != 0)
    done = fail(errc::refused, "cannot rename " + making + ": " + std::strerror(errno));
  if (done) return sync_directory(std::filesystem::path(path).parent_path());
  ::unlink(making.c_str());
  return done;
}

result<backup_file> backup_file::open(const std::string& path) {
  const descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.fd < 0)
    return fail(errc::not_found, "cannot open " + path + ": " + std::strerror(errno));
  std::string head(line_bytes_max, '\0');
  head.resize(read_at(file.fd, 0, head.data(), head.size()).value_or(0));
  const auto line_bytes = head.find('\n') + 1;
  std::istringstream line(head.substr(0, line_bytes));
  std::string said, digest;
  std::size_t manifest_bytes = 0;
  std::size_t pair_bytes = 0;
  line >> said >> manifest_bytes >> pair_bytes >> digest;
  if (!line || said != title || line_bytes == 0 || manifest_bytes > limits::snapshot_manifest_max ||
      pair_bytes > pair_bytes_max)
    return damaged(path, "its header is invalid");
  std::string bytes(manifest_bytes + pair_bytes, '\0');
  if (read_at(file.fd, line_bytes, bytes.data(), bytes.size()) != bytes.size() ||
      sha256_hex(bytes) != digest)
    return damaged(path, "the checksum of its first section does not match");
  auto manifest = snapshot_manifest::read(bytes.substr(0, manifest_bytes));
  if (!manifest) return damaged(path, manifest.error().detail);
  backup_file backup(path, *std::move(manifest), bytes.substr(manifest_bytes));
  backup.head_bytes_ = line_bytes + bytes.size();
  std::error_code failed;
  if (std::filesystem::file_size(path, failed) != backup.begin_of(backup.manifest_.files().size()))
    return damaged(path, "its length is wrong");
  return backup;
}

std::uint64_t backup_file::begin_of(std::size_t n) const {
  auto at = head_bytes_;
  for (std::size_t i = 0; i < n; ++i) at += manifest_.files()[i].size_bytes;
  return at;
}

result<std::string> backup_file::chunk(std::size_t n) const {
  const auto& c = manifest_.chunks()[n];
  const descriptor file(::open(path_.c_str(), O_RDONLY | O_CLOEXEC));
  std::string content(c.bytes, '\0');
  if (read_at(file.fd, begin_of(c.file) + c.offset, content.data(), c.bytes) != c.bytes ||
      !manifest_.is_chunk(n, content))
    return damaged(path_, "the checksum of a chunk of the state does not match");
  return content;
}

}  // namespace muster::storage
