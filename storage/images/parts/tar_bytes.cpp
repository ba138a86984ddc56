#include "storage/images/parts/tar_bytes.hpp"

#include "storage/disk/disk_room.hpp"
#include "storage/disk/read_all.hpp"
#include "storage/disk/write_all.hpp"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

namespace muster::storage {

namespace {

constexpr const char* program = "/usr/bin/sqfs2tar";
constexpr const char* writer_program = "/usr/bin/tar2sqfs";
constexpr int squashfs_fd = 3;

failure not_done(const std::string& path) {
  return fail(errc::unavailable, path + ": " + std::strerror(errno));
}

/// A file without a name that everybody may read who holds it.
result<int> copy_of(const file_part& part, int file) {
  const auto folder = part.path.substr(0, part.path.rfind('/'));
  if (auto room = check_room(folder, part.bytes); !room) return room.error();
  auto path = folder + "/.squashfs.XXXXXX";
  descriptor copy(::mkostemp(path.data(), O_CLOEXEC));
  if (copy.fd < 0) return not_done(path);
  ::unlink(path.c_str());
  auto from = static_cast<off64_t>(part.from);
  for (auto left = part.bytes; left > 0;) {
    const auto n = ::copy_file_range(file, &from, copy.fd, nullptr, left, 0);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return not_done(path);
    left -= static_cast<std::uint64_t>(n);
  }
  if (::fchmod(copy.fd, 0444) != 0) return not_done(path);
  return std::exchange(copy.fd, -1);
}

/// Nobody's process: a stranger has made what it reads.
std::vector<const char*> command(bool writes) {
  std::vector<const char*> all{"/usr/bin/prlimit", "--as=2147483648", "--core=0"};
  if (!writes) all.push_back("--fsize=0");
  if (::geteuid() == 0)
    for (const char* word :
         {"/usr/bin/setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--no-new-privs"})
      all.push_back(word);
  all.push_back(writes ? writer_program : program);
  if (writes)
    all.insert(all.end(), {"--quiet", "--force", "--no-skip", "--compressor=xz", "--num-jobs=2"});
  all.push_back("/proc/self/fd/3");
  all.push_back(nullptr);
  return all;
}

/// Starts the conversion of `squashfs` to the pipe `tar`, or with `writes` in the other direction.
result<pid_t> begin(int squashfs, int tar, bool writes = false) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, squashfs, squashfs_fd);
  posix_spawn_file_actions_addopen(&files, writes ? 1 : 0, "/dev/null", O_RDWR, 0);
  posix_spawn_file_actions_adddup2(&files, tar, writes ? 0 : 1);
  posix_spawn_file_actions_addopen(&files, 2, "/dev/null", O_WRONLY, 0);
  posix_spawn_file_actions_addclosefrom_np(&files, squashfs_fd + 1);
  auto words = command(writes);
  char* no_environment[] = {nullptr};
  pid_t child = 0;
  const int code = ::posix_spawn(&child, words.front(), &files, nullptr,
                                 const_cast<char**>(words.data()), no_environment);
  posix_spawn_file_actions_destroy(&files);
  if (code != 0)
    return fail(errc::unavailable,
                std::string("failed to start a process: ") + std::strerror(code));
  return child;
}

}  // namespace

result<std::unique_ptr<tar_bytes>> tar_bytes::open(const file_part& of) {
  descriptor file(::open(of.path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.fd < 0) return not_done(of.path);
  char magic[4] = "";
  (void)read_at(file.fd, of.from, magic, sizeof magic);
  if (std::string_view(magic, sizeof magic) == "hsqs") return open_squashfs(of, file.fd);
  if (::lseek(file.fd, static_cast<off_t>(of.from), SEEK_SET) < 0) return not_done(of.path);
  std::unique_ptr<tar_bytes> opened(new tar_bytes(std::exchange(file.fd, -1), of.bytes, 0));
  if (std::string_view(magic, sizeof magic).starts_with(gzip_reader::magic))
    opened->gzip_ = std::make_unique<gzip_reader>([of = opened.get()] { return of->read_block(); });
  return opened;
}

result<std::unique_ptr<tar_bytes>> tar_bytes::open_squashfs(const file_part& of, int file) {
  if (::access(program, X_OK) != 0)
    return fail(errc::refused,
                "the program sqfs2tar is missing: install the Debian package squashfs-tools-ng");
  auto copied = copy_of(of, file);
  if (!copied) return copied.error();
  const descriptor copy(*copied);
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return fail(errc::unavailable, "failed to create a pipe");
  auto child = begin(copy.fd, ends[1]);
  ::close(ends[1]);
  if (child)
    return std::unique_ptr<tar_bytes>(
        new tar_bytes(ends[0], std::numeric_limits<std::uint64_t>::max(), *child));
  ::close(ends[0]);
  return child.error();
}

tar_bytes::~tar_bytes() {
  if (teller_ > 0) ::kill(teller_, SIGKILL);
  wait_for_teller();
}

int tar_bytes::wait_for_teller() {
  int state = 0;
  if (teller_ > 0)
    while (::waitpid(teller_, &state, 0) < 0 && errno == EINTR) {
    }
  teller_ = 0;
  return state;
}

result<std::string_view> tar_bytes::next() { return gzip_ ? gzip_->next() : read_block(); }

std::uint64_t tar_bytes::skip(std::uint64_t bytes) {
  bytes = std::min(bytes, left_);
  if (gzip_ || ::lseek(from_.fd, static_cast<off_t>(bytes), SEEK_CUR) < 0) return 0;
  left_ -= bytes;
  return bytes;
}

result<std::string_view> tar_bytes::read_block() {
  const auto most = static_cast<std::size_t>(std::min<std::uint64_t>(left_, block_.size()));
  ssize_t n = 0;
  do n = ::read(from_.fd, block_.data(), most);
  while (n < 0 && errno == EINTR);
  if (n < 0)
    return fail(errc::unavailable,
                std::string("the image cannot be read: ") + std::strerror(errno));
  if (n == 0 && wait_for_teller() != 0)
    return fail(errc::bad_request, "the squashfs is damaged or has an unsupported format");
  left_ -= static_cast<std::uint64_t>(n);
  return std::string_view(block_.data(), static_cast<std::size_t>(n));
}

status pack_archive(const std::string& compression, const std::string& directory,
                    const tar_packer& pack, const part_sink& take) {
  if (compression != "squashfs") return pack(compression, take);
  if (::access(writer_program, X_OK) != 0)
    return fail(errc::refused,
                "the program tar2sqfs is missing: install the Debian package squashfs-tools-ng");
  const descriptor file(::open(directory.c_str(), O_RDWR | O_TMPFILE | O_EXCL | O_CLOEXEC, 0600));
  int ends[2];
  if (file.fd < 0 || ::fchmod(file.fd, 0666) != 0 || ::pipe2(ends, O_CLOEXEC) != 0)
    return not_done(directory);
  const auto child = begin(file.fd, ends[0], true);
  ::close(ends[0]);
  const auto convert = [&](std::string_view part) {
    // tar2sqfs does not read the padding at the end, so only its exit status shows a failure.
    (void)write_all(ends[1], part);
    return check_room(directory, part.size());
  };
  auto packed = child ? pack("none", convert) : child.error();
  ::close(ends[1]);
  int state = -1;
  while (child && ::waitpid(*child, &state, 0) < 0 && errno == EINTR) {
  }
  if (!packed) return packed;
  if (state != 0)
    return fail(errc::refused,
                "tar2sqfs failed to convert the files to SquashFS: choose another compression");
  return read_all(file.fd, "the SquashFS file", take);
}

}  // namespace muster::storage
