#include "actors/host/sftp/server.hpp"

#include "storage/disk/disk_room.hpp"
#include "storage/disk/log_pace.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <vector>

namespace muster::sftp {

/// A packet that is being answered.
struct server::question {
  kind what;
  std::uint32_t id;
  packet_reader in;
  [[nodiscard]] packet_writer begin(kind answer) const { return {answer, id}; }
  [[nodiscard]] std::string path() { return in.path(); }
};

namespace {

constexpr std::size_t open_max = 256;
constexpr std::size_t names_a_packet = 128;
constexpr std::uint64_t written_at_once = 4u << 20;  ///< then it goes to the disk
constexpr ::mode_t file_mode = 0644;
constexpr ::mode_t folder_mode = 0755;
constexpr ::mode_t own_bits = 07777;
/// Clients such as OpenSSH's ask for mode 777, and rely on the server's umask.
constexpr ::mode_t umask_bits = 022;

std::string told(std::uint32_t id, outcome code, std::string_view text) {
  return packet_writer(kind::status, id)
      .number(static_cast<std::uint32_t>(code))
      .text(text)
      .text("en")
      .take();
}

std::string told(std::uint32_t id, int error) {
  const auto code = error == 0                          ? outcome::ok
                    : error == ENOENT                   ? outcome::no_such_file
                    : error == EACCES || error == EPERM ? outcome::permission_denied
                                                        : outcome::failure;
  return told(id, code, error == 0 ? "Success" : std::strerror(error));
}

/// Of a call that gives -1 and errno.
std::string told_of(std::uint32_t id, int result) { return told(id, result == 0 ? 0 : errno); }

std::uint32_t seconds_of(const timespec& t) {
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(t.tv_sec, 0, 0xffffffff));
}

attributes attributes_of(const struct stat& s) {
  return {static_cast<std::uint64_t>(s.st_size), std::pair{s.st_uid, s.st_gid}, s.st_mode,
          std::pair{seconds_of(s.st_atim), seconds_of(s.st_mtim)}};
}

/// Owner first: to give a file away clears bits of its mode.
int change_file(const attributes& to, const std::string& path) {
  if (to.size && ::truncate(path.c_str(), static_cast<off_t>(*to.size)) != 0) return errno;
  if (to.owner && ::chown(path.c_str(), to.owner->first, to.owner->second) != 0) return errno;
  if (to.mode && ::chmod(path.c_str(), *to.mode & own_bits) != 0) return errno;
  if (!to.times) return 0;
  const timespec times[2]{{to.times->first, 0}, {to.times->second, 0}};
  return ::utimensat(AT_FDCWD, path.c_str(), times, 0) == 0 ? 0 : errno;
}

int change_file(const attributes& to, int fd) {
  if (to.size && ::ftruncate(fd, static_cast<off_t>(*to.size)) != 0) return errno;
  if (to.owner && ::fchown(fd, to.owner->first, to.owner->second) != 0) return errno;
  if (to.mode && ::fchmod(fd, *to.mode & own_bits) != 0) return errno;
  if (!to.times) return 0;
  const timespec times[2]{{to.times->first, 0}, {to.times->second, 0}};
  return ::futimens(fd, times) == 0 ? 0 : errno;
}

int flags_of(std::uint32_t how) {
  const bool writes = (how & (with::write | with::append)) != 0;
  int flags = O_CLOEXEC | O_NOCTTY | O_NONBLOCK;
  flags |= !writes ? O_RDONLY : (how & with::read) != 0 ? O_RDWR : O_WRONLY;
  if (how & with::append) flags |= O_APPEND;
  if (how & with::create) flags |= O_CREAT;
  if (how & with::truncate) flags |= O_TRUNC;
  if (how & with::exclusive) flags |= O_EXCL;
  return flags;
}

/// Attributes are those of a file that is made here. Gives its descriptor, or -1 and errno.
int open_file_at(const std::string& path, int flags, const attributes& first) {
  if ((flags & O_CREAT) == 0 || (!first.mode && !first.owner))
    return ::open(path.c_str(), flags, first.mode.value_or(file_mode) & own_bits);
  const int made = ::open(path.c_str(), flags | O_EXCL, 0600);
  if (made < 0 && errno == EEXIST && (flags & O_EXCL) == 0)
    return ::open(path.c_str(), flags, file_mode);
  if (made < 0) return made;
  auto wanted = first;
  wanted.size.reset();
  wanted.mode = first.mode.value_or(file_mode);
  if (const int error = change_file(wanted, made); error != 0) {
    ::close(made);
    errno = error;
    return -1;
  }
  return made;
}

/// Gives its descriptor, or why not, as an error of the system.
std::pair<int, int> open_regular(const std::string& path, std::uint32_t how,
                                 const attributes& first) {
  const int fd = open_file_at(path, flags_of(how), first);
  if (fd < 0) return {-1, errno};
  struct stat about{};
  if (::fstat(fd, &about) == 0 && (S_ISREG(about.st_mode) || S_ISDIR(about.st_mode)))
    return {fd, 0};
  ::close(fd);
  return {-1, ENXIO};
}

/// Room is kept on the disk for the log of the cluster.
std::string write_whole(std::uint32_t id, int fd, std::uint64_t at, std::string_view data) {
  if (auto room = storage::check_room("/", data.size()); !room)
    return told(id, outcome::failure, room.error().detail);
  while (!data.empty()) {
    const auto n = ::pwrite(fd, data.data(), data.size(), static_cast<off_t>(at));
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return told(id, errno);
    data.remove_prefix(static_cast<std::size_t>(n));
    at += static_cast<std::uint64_t>(n);
  }
  return told(id, 0);
}

/// As `ls -l` has it: some clients show nothing else.
std::string line_about(const std::string& name, const struct stat& s) {
  std::string mode = "?rwxrwxrwx";
  for (const auto& [type, letter] : {std::pair{S_IFREG, '-'},
                                     {S_IFDIR, 'd'},
                                     {S_IFLNK, 'l'},
                                     {S_IFIFO, 'p'},
                                     {S_IFSOCK, 's'},
                                     {S_IFCHR, 'c'},
                                     {S_IFBLK, 'b'}})
    if ((s.st_mode & S_IFMT) == static_cast<::mode_t>(type)) mode[0] = letter;
  for (std::size_t i = 0; i < 9; ++i)
    if ((s.st_mode & (0400u >> i)) == 0) mode[i + 1] = '-';
  std::tm parts{};
  char when[32] = "";
  ::gmtime_r(&s.st_mtime, &parts);
  (void)std::strftime(when, sizeof when, "%b %e %Y", &parts);
  char text[160];
  std::snprintf(text, sizeof text, "%s %4lu %-8u %-8u %8lld %s ", mode.c_str(),
                static_cast<unsigned long>(s.st_nlink), s.st_uid, s.st_gid,
                static_cast<long long>(s.st_size), when);
  return text + name;
}

std::string one_name(packet_writer out, std::string_view name) {
  return out.number(1).text(name).text(name).about({}).take();
}

}  // namespace

std::string cleaned(std::string_view path) {
  std::vector<std::string_view> parts;
  while (!path.empty()) {
    const auto end = std::min(path.find('/'), path.size());
    const auto part = path.substr(0, end);
    path.remove_prefix(std::min(end + 1, path.size()));
    if (part == "..") {
      if (!parts.empty()) parts.pop_back();
    } else if (!part.empty() && part != ".") {
      parts.push_back(part);
    }
  }
  std::string whole;
  for (const auto& part : parts) whole.append("/").append(part);
  return whole.empty() ? "/" : whole;
}

server::~server() {
  for (auto& [number, f] : open_) {
    if (f.folder) ::closedir(f.folder);
    if (f.fd >= 0 && !f.staged) ::close(f.fd);
  }
}

const std::map<kind, server::answerer>& server::answerers() {
  static const std::map<kind, answerer> all{{kind::open, &server::open},
                                            {kind::close, &server::close},
                                            {kind::read, &server::read},
                                            {kind::write, &server::write},
                                            {kind::stat, &server::look},
                                            {kind::lstat, &server::look},
                                            {kind::fstat, &server::look_at_open},
                                            {kind::setstat, &server::change},
                                            {kind::fsetstat, &server::change_open},
                                            {kind::opendir, &server::open_folder},
                                            {kind::readdir, &server::list},
                                            {kind::remove, &server::remove},
                                            {kind::rmdir, &server::remove},
                                            {kind::mkdir, &server::make_folder},
                                            {kind::realpath, &server::clean_path},
                                            {kind::rename, &server::rename},
                                            {kind::readlink, &server::read_link},
                                            {kind::symlink, &server::link},
                                            {kind::extended, &server::extended}};
  return all;
}

std::optional<std::string> server::answer(std::string_view packet) {
  packet_reader in(packet);
  const auto what = static_cast<kind>(in.byte());
  const auto id = in.number();
  if (!in.is_good() || (what == kind::init) == is_begun_) return std::nullopt;
  if (!is_begun_) {
    is_begun_ = true;
    packet_writer out(kind::version);
    out.number(protocol_version);
    for (const char* name : {"posix-rename@openssh.com", "statvfs@openssh.com",
                             "hardlink@openssh.com", "fsync@openssh.com", put_name})
      out.text(name).text(std::string_view(name).starts_with("statvfs") ? "2" : "1");
    return out.take();
  }
  const auto at = answerers().find(what);
  if (at == answerers().end()) return told(id, outcome::unsupported, "Operation unsupported");
  question q{what, id, in};
  return (this->*at->second)(q);
}

namespace {

/// What a packet lacks is not made up.
std::string damaged(std::uint32_t id) { return told(id, outcome::bad_message, "Bad message"); }

}  // namespace

server::open_file* server::find(std::string_view handle) {
  const auto at = open_.find(handle);
  return at != open_.end() ? &at->second : nullptr;
}

std::string server::keep(question& q, open_file f) {
  const auto handle = std::to_string(next_++);
  open_[handle] = f;
  return q.begin(kind::handle).text(handle).take();
}

std::string server::open(question& q) {
  const auto path = q.path();
  const auto how = q.in.number();
  auto first = q.in.about();
  if (!q.in.is_good()) return damaged(q.id);
  if (open_.size() >= open_max) return told(q.id, EMFILE);
  if (first.mode && !first.owner) *first.mode &= ~umask_bits;
  const auto [fd, error] = open_regular(path, how, first);
  return error == 0 ? keep(q, {fd}) : told(q.id, error);
}

std::string server::open_folder(question& q) {
  const auto path = q.path();
  if (!q.in.is_good()) return damaged(q.id);
  if (open_.size() >= open_max) return told(q.id, EMFILE);
  DIR* folder = ::opendir(path.c_str());
  return folder ? keep(q, {-1, folder}) : told(q.id, errno);
}

std::string server::close(question& q) {
  const auto handle = q.in.text();
  auto* f = find(handle);
  if (!f) return damaged(q.id);
  const int closed = f->folder ? ::closedir(f->folder) : f->staged ? 0 : ::close(f->fd);
  const auto answer = told_of(q.id, closed);
  std::erase_if(open_, [f](const auto& one) { return &one.second == f; });
  return answer;
}

std::string server::read(question& q) {
  const auto* f = find(q.in.text());
  const auto from = q.in.large();
  const auto size = std::min(q.in.number(), data_bytes_max);
  if (!f || f->folder || !q.in.is_good()) return damaged(q.id);
  std::string data(size, '\0');
  const auto n = ::pread(f->fd, data.data(), data.size(), static_cast<off_t>(from));
  if (n < 0) return told(q.id, errno);
  if (n == 0) return told(q.id, outcome::end_of_file, "End of file");
  return q.begin(kind::data).text({data.data(), static_cast<std::size_t>(n)}).take();
}

/// Much goes to the disk little by little: the log of the cluster lies there, too.
std::string server::write(question& q) {
  auto* f = find(q.in.text());
  const auto at = q.in.large();
  const auto data = q.in.text();
  if (!f || f->folder || !q.in.is_good()) return damaged(q.id);
  auto answer = write_whole(q.id, f->fd, at, data);
  f->unsynced_bytes += data.size();
  if (f->unsynced_bytes < written_at_once) return answer;
  const auto end = at + data.size();
  const int failed = storage::write_between_syncs(f->fd, end - std::min(end, f->unsynced_bytes),
                                                  f->unsynced_bytes);
  f->unsynced_bytes = 0;
  if (f->lost == 0) f->lost = failed;
  return failed == 0 ? answer : told(q.id, failed);
}

/// Opened, written and closed: who sends many small files waits once for each.
std::string server::put(question& q) {
  const auto path = q.path();
  const auto how = q.in.number();
  const auto first = q.in.about();
  const auto data = q.in.text();
  if (!q.in.is_good()) return damaged(q.id);
  const auto [fd, error] = open_regular(path, how, first);
  if (error != 0) return told(q.id, error);
  auto answer = write_whole(q.id, fd, 0, data);
  return ::close(fd) == 0 ? answer : told(q.id, errno);
}

std::string server::stage(question& q) {
  const auto path = q.path();
  const auto how = q.in.number();
  const auto first = q.in.about();
  if (!q.in.is_good()) return damaged(q.id);
  if (open_.size() >= open_max) return told(q.id, EMFILE);
  const std::shared_ptr<staged_file> staged = staged_file::begin(path, (how & with::append) != 0);
  if (!staged) return told(q.id, outcome::unsupported, "Operation unsupported");
  const attributes of_new_file{{}, first.owner, first.mode.value_or(file_mode), {}};
  const int error = staged->is_new() ? change_file(of_new_file, staged->fd()) : 0;
  return error == 0 ? keep(q, {.fd = staged->fd(), .staged = staged}) : told(q.id, error);
}

std::string server::commit(question& q) {
  const auto* f = find(q.in.text());
  if (!f || !f->staged) return damaged(q.id);
  const int error = f->lost != 0 ? f->lost : f->staged->commit();
  if (error == 0 || !f->staged->has_changed_target()) return told(q.id, error);
  return told(q.id, outcome::failure,
              std::string(std::strerror(error)) + "; the file is incomplete now: upload it again");
}

std::string server::look(question& q) {
  const auto path = q.path();
  if (!q.in.is_good()) return damaged(q.id);
  struct stat s{};
  const int looked = q.what == kind::stat ? ::stat(path.c_str(), &s) : ::lstat(path.c_str(), &s);
  return looked == 0 ? q.begin(kind::attributes).about(attributes_of(s)).take() : told(q.id, errno);
}

std::string server::look_at_open(question& q) {
  const auto* f = find(q.in.text());
  if (!f) return damaged(q.id);
  struct stat s{};
  return ::fstat(f->folder ? ::dirfd(f->folder) : f->fd, &s) == 0
             ? q.begin(kind::attributes).about(attributes_of(s)).take()
             : told(q.id, errno);
}

std::string server::change(question& q) {
  const auto path = q.path();
  const auto to = q.in.about();
  return q.in.is_good() ? told(q.id, change_file(to, path)) : damaged(q.id);
}

std::string server::change_open(question& q) {
  const auto* f = find(q.in.text());
  const auto to = q.in.about();
  if (!f || !q.in.is_good()) return damaged(q.id);
  return told(q.id, change_file(to, f->folder ? ::dirfd(f->folder) : f->fd));
}

std::string server::list(question& q) {
  const auto* f = find(q.in.text());
  if (!f || !f->folder) return damaged(q.id);
  std::vector<std::pair<std::string, struct stat>> all;
  const dirent* entry = nullptr;
  while (all.size() < names_a_packet && (errno = 0, entry = ::readdir(f->folder)) != nullptr) {
    struct stat s{};
    if (::fstatat(::dirfd(f->folder), entry->d_name, &s, AT_SYMLINK_NOFOLLOW) == 0)
      all.emplace_back(entry->d_name, s);  // else it has gone meanwhile
  }
  if (all.empty())
    return errno == 0 ? told(q.id, outcome::end_of_file, "End of file") : told(q.id, errno);
  auto out = q.begin(kind::name);
  out.number(static_cast<std::uint32_t>(all.size()));
  for (const auto& [name, s] : all)
    out.text(name).text(line_about(name, s)).about(attributes_of(s));
  return out.take();
}

std::string server::remove(question& q) {
  const auto path = q.path();
  if (!q.in.is_good()) return damaged(q.id);
  return told_of(q.id, q.what == kind::rmdir ? ::rmdir(path.c_str()) : ::unlink(path.c_str()));
}

std::string server::make_folder(question& q) {
  const auto path = q.path();
  auto first = q.in.about();
  if (!q.in.is_good()) return damaged(q.id);
  const auto mode = first.mode.value_or(folder_mode) & own_bits & ~umask_bits;
  if (!first.owner) first.mode.reset();  // chmod would clear an inherited setgid bit
  if (::mkdir(path.c_str(), first.mode ? 0700 : mode) != 0) return told(q.id, errno);
  first.size.reset();
  return told(q.id, change_file(first, path));
}

std::string server::clean_path(question& q) {
  const auto path = q.path();
  return q.in.is_good() ? one_name(q.begin(kind::name), cleaned(path)) : damaged(q.id);
}

std::string server::rename(question& q) {
  const auto from = q.path();
  const auto to = q.path();
  if (!q.in.is_good()) return damaged(q.id);
  return told_of(q.id, ::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE));
}

std::string server::read_link(question& q) {
  const auto path = q.path();
  if (!q.in.is_good()) return damaged(q.id);
  char to[4096];
  const auto n = ::readlink(path.c_str(), to, sizeof to);
  if (n < 0) return told(q.id, errno);
  return one_name(q.begin(kind::name), {to, static_cast<std::size_t>(n)});
}

/// The other way round than the standard has it: as OpenSSH, and so everybody.
std::string server::link(question& q) {
  const auto to = q.path();
  const auto path = q.path();
  return q.in.is_good() ? told_of(q.id, ::symlink(to.c_str(), path.c_str())) : damaged(q.id);
}

namespace {

/// Sets or removes an extended attribute. Those that overlayfs or security modules read are
/// refused.
std::string change_xattr(std::uint32_t id, packet_reader& in, const std::string& path, bool sets) {
  const auto name = in.path();
  const auto value = sets ? in.text() : std::string_view{};
  if (!in.is_good()) return damaged(id);
  const bool is_allowed = (name.starts_with("user.") && !name.starts_with("user.overlay.")) ||
                          name.starts_with("system.posix_acl_") || name == "security.capability";
  if (!is_allowed) return told(id, EPERM);
  if (sets)
    return told_of(id, ::lsetxattr(path.c_str(), name.c_str(), value.data(), value.size(), 0));
  const bool is_gone =
      ::lremovexattr(path.c_str(), name.c_str()) == 0 || errno == ENODATA || errno == ENOTSUP;
  return told(id, is_gone ? 0 : errno);
}

std::string change_link(std::uint32_t id, packet_reader& in, const std::string& path) {
  const auto to = in.about();
  if (!in.is_good() || !to.owner || !to.times) return damaged(id);
  if (::lchown(path.c_str(), to.owner->first, to.owner->second) != 0) return told(id, errno);
  const timespec times[2]{{to.times->first, 0}, {to.times->second, 0}};
  return told_of(id, ::utimensat(AT_FDCWD, path.c_str(), times, AT_SYMLINK_NOFOLLOW));
}

}  // namespace

std::string server::extended(question& q) {
  const auto name = q.in.text();
  if (name == put_name) return put(q);
  if (name == stage_name) return stage(q);
  if (name == commit_name) return commit(q);
  const auto first = q.path();
  if (name == set_xattr_name || name == remove_xattr_name)
    return change_xattr(q.id, q.in, first, name == set_xattr_name);
  if (name == change_link_name) return change_link(q.id, q.in, first);
  if (name == "posix-rename@openssh.com" || name == "hardlink@openssh.com") {
    const auto second = q.path();
    if (!q.in.is_good()) return damaged(q.id);
    return told_of(q.id, name.starts_with('p') ? std::rename(first.c_str(), second.c_str())
                                               : ::link(first.c_str(), second.c_str()));
  }
  if (name == "fsync@openssh.com") {
    const auto* f = find(first);
    if (!f || f->folder) return damaged(q.id);
    const auto synced = told_of(q.id, ::fsync(f->fd));
    return f->lost == 0 ? synced : told(q.id, f->lost);
  }
  if (name != "statvfs@openssh.com")
    return told(q.id, outcome::unsupported, "Operation unsupported");
  struct statvfs s{};
  if (::statvfs(first.c_str(), &s) != 0) return told(q.id, errno);
  auto out = q.begin(kind::extended_reply);
  for (const std::uint64_t n :
       {std::uint64_t{s.f_bsize}, std::uint64_t{s.f_frsize}, std::uint64_t{s.f_blocks},
        std::uint64_t{s.f_bfree}, std::uint64_t{s.f_bavail}, std::uint64_t{s.f_files},
        std::uint64_t{s.f_ffree}, std::uint64_t{s.f_favail}, std::uint64_t{s.f_fsid},
        std::uint64_t{s.f_flag}, std::uint64_t{s.f_namemax}})
    out.large(n);
  return out.take();
}

}  // namespace muster::sftp
