#include "tools/box/devices/proxies.hpp"

#include "actors/host/instance_devices/device_rules.hpp"
#include "actors/host/instance_devices/proxy_address.hpp"
#include "actors/host/instance_devices/running_devices.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "tools/box/devices/proxy_loop.hpp"

#include <arpa/inet.h>
#include <array>
#include <cstddef>
#include <cstring>
#include <memory>
#include <netdb.h>
#include <sched.h>
#include <signal.h>
#include <sstream>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

namespace muster::instances {

namespace {

using kind = proxy_address::kind;
constexpr int end_ms = 5000;

/// While one lives, sockets and paths are those of the container.
class inside {
public:
  explicit inside(pid_t init) {
    for (std::size_t i = 0; i < names_.size(); ++i) {
      own_[i] = ::open((std::string("/proc/self/ns/") + names_[i]).c_str(), O_RDONLY | O_CLOEXEC);
      const storage::descriptor theirs(::open(
          ("/proc/" + std::to_string(init) + "/ns/" + names_[i]).c_str(), O_RDONLY | O_CLOEXEC));
      if (own_[i] < 0 || ::setns(theirs.fd, 0) != 0) is_there_ = false;
    }
  }
  ~inside() {
    for (const int fd : own_) {
      if (::setns(fd, 0) != 0) ::_exit(1);  // nothing may be done on the wrong side
      ::close(fd);
    }
  }
  inside(const inside&) = delete;
  inside& operator=(const inside&) = delete;
  [[nodiscard]] bool is_there() const { return is_there_; }

private:
  static constexpr std::array names_{"net", "mnt"};
  std::array<int, names_.size()> own_{-1, -1};
  bool is_there_ = true;
};

struct socket_name {
  sockaddr_storage what{};
  socklen_t size = 0;
};

socket_name name_of(const proxy_address& a, std::size_t nth) {
  socket_name n;
  if (a.how == kind::unix) {
    auto* to = reinterpret_cast<sockaddr_un*>(&n.what);
    to->sun_family = AF_UNIX;
    std::memcpy(to->sun_path, a.host.data(), a.host.size());
    if (a.host[0] == '@') to->sun_path[0] = '\0';
    n.size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + a.host.size() +
                                    (a.host[0] == '@' ? 0 : 1));
    return n;
  }
  const auto port = htons(a.ports[a.ports.size() == 1 ? 0 : nth]);
  if (a.is_v6()) {
    auto* to = reinterpret_cast<sockaddr_in6*>(&n.what);
    to->sin6_family = AF_INET6;
    to->sin6_port = port;
    ::inet_pton(AF_INET6, a.host.c_str(), &to->sin6_addr);
    n.size = sizeof *to;
  } else {
    auto* to = reinterpret_cast<sockaddr_in*>(&n.what);
    to->sin_family = AF_INET;
    to->sin_port = port;
    ::inet_pton(AF_INET, a.host.c_str(), &to->sin_addr);
    n.size = sizeof *to;
  }
  return n;
}

int make_socket(const proxy_address& a, const socket_name& n) {
  const bool is_udp = a.how == kind::udp;
  const int fd = ::socket(n.what.ss_family,
                          (is_udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int on = 1;
  if (!is_udp) ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  return fd;
}

/// A socket file that nobody listens at any more is in nobody's way.
void remove_left(const proxy_address& a, const socket_name& n) {
  struct stat there{};
  if (a.how != kind::unix || a.host[0] == '@' || ::lstat(a.host.c_str(), &there) != 0 ||
      !S_ISSOCK(there.st_mode))
    return;
  const storage::descriptor probe(make_socket(a, n));
  if (::connect(probe.fd, reinterpret_cast<const sockaddr*>(&n.what), n.size) != 0 &&
      errno == ECONNREFUSED)
    ::unlink(a.host.c_str());
}

/// As the server has them. @param base of those that the side has
uid_t id_of(std::optional<unsigned> id, unsigned base) { return base + id.value_or(0); }

/// The file that binding makes will have this mode: set by path, it could be another file's by
/// then.
void set_mode(const proxy& p, int fd) {
  ::umask(0);
  ::fchmod(fd, p.mode.value_or(0644));
}

void give(const proxy& p, const std::string& path, unsigned base) {
  if (!p.uid && !p.gid && base == 0) return;
  const storage::descriptor file(::open(path.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat about{};
  if (::fstat(file.fd, &about) == 0 && S_ISSOCK(about.st_mode))
    (void)!::fchownat(file.fd, "", id_of(p.uid, base), id_of(p.gid, base), AT_EMPTY_PATH);
}

/// The socket file that this process has made, on whichever side: it goes with the process.
struct made_file {
  int folder = -1;
  char name[sizeof(sockaddr_un::sun_path)] = "";
  ino_t number = 0;  ///< another one may have come into its place
} made_socket;

void note_made(const std::string& path) {
  const auto slash = path.rfind('/');
  struct stat about{};
  std::strncpy(made_socket.name, path.c_str() + slash + 1, sizeof made_socket.name - 1);
  made_socket.folder = ::open(path.substr(0, slash + 1).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (::fstatat(made_socket.folder, made_socket.name, &about, AT_SYMLINK_NOFOLLOW) == 0)
    made_socket.number = about.st_ino;
}

/// Also for whoever handles a signal.
void remove_made() {
  struct stat about{};
  if (made_socket.number != 0 &&
      ::fstatat(made_socket.folder, made_socket.name, &about, AT_SYMLINK_NOFOLLOW) == 0 &&
      S_ISSOCK(about.st_mode) && about.st_ino == made_socket.number)
    ::unlinkat(made_socket.folder, made_socket.name, 0);
}

int listen_at(const proxy& p, const proxy_address& a, std::size_t nth, unsigned base) {
  const auto n = name_of(a, nth);
  remove_left(a, n);
  const int fd = make_socket(a, n);
  if (a.how == kind::unix) set_mode(p, fd);
  if (::bind(fd, reinterpret_cast<const sockaddr*>(&n.what), n.size) != 0) return -1;
  constexpr int burst_bytes = 4 << 20;  // all UDP clients share this socket
  if (a.how == kind::udp && a.ports.size() == 1)
    ::setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &burst_bytes, sizeof burst_bytes);
  if (a.how == kind::unix && a.host[0] != '@') {
    give(p, a.host, base);
    note_made(a.host);
  }
  constexpr int waiting = 4096;
  return a.how == kind::udp || ::listen(fd, waiting) == 0 ? fd : -1;
}

/// Raises the limit of open files, and returns how many flows fit into it.
std::size_t raise_descriptor_limit(std::size_t listeners, std::size_t sockets_per_flow) {
  constexpr std::size_t other_descriptors = 32;
  const auto fixed = listeners + other_descriptors;
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  const rlim_t wanted =
      std::max<rlim_t>(files.rlim_max, fixed + sockets_per_flow * proxy_flows_max);
  // Only a process with CAP_SYS_RESOURCE can raise the hard limit.
  for (const rlim_t limit : {wanted, files.rlim_max})
    if (const rlimit raised{limit, limit}; ::setrlimit(RLIMIT_NOFILE, &raised) == 0)
      return std::clamp<std::size_t>((limit - std::min<rlim_t>(limit, fixed)) / sockets_per_flow, 1,
                                     proxy_flows_max);
  return 1;
}

/// First line of the PROXY protocol, version 1.
std::string introduction(int client) {
  std::string ends[2];
  std::string ports[2];
  bool is_v6 = false;
  for (int i = 0; i < 2; ++i) {
    socket_name n;
    n.size = sizeof n.what;
    auto* to = reinterpret_cast<sockaddr*>(&n.what);
    if ((i == 0 ? ::getpeername(client, to, &n.size) : ::getsockname(client, to, &n.size)) != 0)
      return {};
    char host[NI_MAXHOST] = "";
    char port[NI_MAXSERV] = "";
    ::getnameinfo(to, n.size, host, sizeof host, port, sizeof port,
                  NI_NUMERICHOST | NI_NUMERICSERV);
    ends[i] = host;
    ports[i] = port;
    if (constexpr std::string_view mapped = "::ffff:";
        ends[i].starts_with(mapped) && ends[i].find('.') != std::string::npos)
      ends[i].erase(0, mapped.size());
    is_v6 = ends[i].find(':') != std::string::npos;
  }
  return std::string("PROXY ") + (is_v6 ? "TCP6 " : "TCP4 ") + ends[0] + " " + ends[1] + " " +
         ports[0] + " " + ports[1] + "\r\n";
}

class server {
public:
  server(const proxy& p, pid_t init, const id_range& ids)
      : what_(p), init_(init), base_(ids.base), listens_inside_(p.listens_inside) {}

  /// @errors errc::refused
  status listen() {
    auto from = parse_proxy_address(what_.listen);
    auto to = parse_proxy_address(what_.connect);
    if (!from || !to) return from ? to.error() : from.error();
    from_ = *std::move(from);
    to_ = *std::move(to);
    const auto count = std::max<std::size_t>(from_.ports.size(), 1);
    loop_.flows_max = raise_descriptor_limit(count, from_.how == kind::udp ? 1 : 2);
    const auto side = enter(listens_inside_);
    for (std::size_t i = 0; i < count; ++i) {
      loop_.listeners.push_back(listen_at(what_, from_, i, listens_inside_ ? base_ : 0));
      if (loop_.listeners.back() < 0)
        return fail(errc::refused,
                    "cannot listen on " + what_.listen + ": " + std::strerror(errno));
    }
    return ok();
  }

  /// Until the container ends.
  void run() {
    loop_.ends_with = static_cast<int>(::syscall(SYS_pidfd_open, init_, 0));
    if (loop_.ends_with < 0) return;  // the container has already exited
    // The listeners keep their network namespace, so the process can stay in that of the service.
    if (!listens_inside_ && to_.how != kind::unix && ::setns(loop_.ends_with, CLONE_NEWNET) != 0)
      return;
    loop_.listens_to_datagrams = from_.how == kind::udp;
    loop_.connects_to_datagrams = to_.how == kind::udp;
    loop_.connect = [this](std::size_t nth) { return connect(nth); };
    loop_.header_for = [this](int client) -> std::string {
      if (!what_.sends_proxy_header) return {};
      if (from_.how == kind::tcp) return introduction(client);
      return to_.how == kind::tcp ? "PROXY UNKNOWN\r\n" : "";
    };
    run_proxy_loop(loop_);
  }

private:
  [[nodiscard]] std::unique_ptr<inside> enter(bool into) const {
    auto side = into ? std::make_unique<inside>(init_) : nullptr;
    if (side && !side->is_there()) ::_exit(1);
    return side;
  }

  /// See `proxy_settings::connect`.
  [[nodiscard]] int connect(std::size_t nth) const {
    auto side = enter(!listens_inside_ && to_.how == kind::unix);
    const auto n = name_of(to_, nth);
    storage::descriptor service(make_socket(to_, n));
    const auto base = listens_inside_ ? 0 : base_;
    const bool is_other = what_.as_uid || what_.as_gid;
    const bool has_connected =
        service.fd >= 0 &&
        (!is_other || (::setegid(id_of(what_.as_gid, base)) == 0 &&
                       ::seteuid(id_of(what_.as_uid, base)) == 0)) &&
        ::connect(service.fd, reinterpret_cast<const sockaddr*>(&n.what), n.size) == 0;
    const int error = errno;
    if (is_other && (::seteuid(0) != 0 || ::setegid(0) != 0)) ::_exit(1);
    side.reset();
    errno = error;
    return has_connected || error == EINPROGRESS ? std::exchange(service.fd, -1) : -1;
  }

  const proxy& what_;
  pid_t init_;
  unsigned base_;
  bool listens_inside_;
  proxy_address from_{};
  proxy_address to_{};
  proxy_settings loop_;
};

void end_group(int) {
  remove_made();
  ::kill(0, SIGKILL);
}

/// @param told what went wrong goes there, or it is closed
[[noreturn]] void serve(const proxy& p, pid_t init, const id_range& ids, int told) {
  ::setsid();
  ::dup2(told, 3);
  ::syscall(SYS_close_range, 4U, ~0U, 0U);  // locks are not held any longer than their owner works
  const int nothing = ::open("/dev/null", O_RDWR);
  for (const int fd : {0, 1, 2}) ::dup2(nothing, fd);
  ::close(nothing);
  ::signal(SIGTERM, end_group);
  const auto s = std::make_unique<server>(p, init, ids);
  if (auto begun = s->listen(); !begun) {
    (void)!::write(3, begun.error().detail.data(), begun.error().detail.size());
    ::_exit(1);
  }
  ::close(3);
  s->run();
  end_group(0);
  ::_exit(0);
}

}  // namespace

status plug(const container& c, const proxy& p, pid_t init, const id_range& ids) {
  if (p.is_nat) return apply_forward(c, p);
  for (const auto& [id, is_inner] : {std::pair{p.uid, p.listens_inside},
                                     {p.gid, p.listens_inside},
                                     {p.as_uid, !p.listens_inside},
                                     {p.as_gid, !p.listens_inside}})
    if (id && *id >= (is_inner && ids.count != 0 ? ids.count : UINT32_MAX))
      return fail(errc::refused, "the user or group ID " + std::to_string(*id) +
                                     " is out of range: choose a lower ID");
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0)
    return fail(errc::unavailable, "failed to create a pipe for the proxy");
  const auto child = ::fork();
  if (child == 0) serve(p, init, ids, ends[1]);
  ::close(ends[1]);
  const storage::descriptor told(ends[0]);
  std::array<char, 1000> text{};
  const auto size = child < 0 ? -1 : ::read(told.fd, text.data(), text.size());
  if (size != 0)
    return fail(errc::refused, size < 0 ? "failed to start the proxy process"
                                        : std::string(text.data(), static_cast<std::size_t>(size)));
  const auto mark = mark_of(child);
  if (!mark) return fail(errc::refused, "the proxy process exited immediately after starting");
  return storage::write_passing_file(proxy_mark_path(c, p),
                                     std::to_string(mark->pid) + " " + mark->since + "\n");
}

status unplug(const container& c, const proxy& p) {
  if (p.is_nat)
    return remove_device_rules(container_directory(c.data_dir, c.id), device_rules::kind::forward,
                               p.device);
  const auto mark = load_proxy_mark(c, p);
  begin_kill(mark, SIGTERM);
  ::unlink(proxy_mark_path(c, p).c_str());
  return mark.pid == 0 || wait_until_ended(mark, end_ms)
             ? ok()
             : status(fail(errc::refused,
                           "proxy process " + std::to_string(mark.pid) + " did not exit"));
}

}  // namespace muster::instances
