#include "actors/host/process/fork_server.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::host {

namespace {

constexpr std::size_t order_bytes_max = 16u << 10;

/// Which descriptors follow, whether the child leads a group, then its arguments, each ended by 0.
struct order {
  unsigned char given = 0;
  bool in_own_group = false;
};

union rights {
  cmsghdr head;
  char room[CMSG_SPACE(sizeof(child_fds))];
};

msghdr message_of(std::array<iovec, 2>& parts, rights& with) {
  msghdr m{};
  m.msg_iov = parts.data();
  m.msg_iovlen = parts.size();
  m.msg_control = with.room;
  m.msg_controllen = sizeof with.room;
  return m;
}

/// As fork(), but a child of this process's parent. The C library is told of its new thread id in
/// the same way; where the kernel takes the address depends on the processor.
pid_t fork_beside() {
  int* thread_id = nullptr;
  (void)::prctl(PR_GET_TID_ADDRESS, &thread_id);
  const unsigned long told = thread_id ? CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID : 0;
  return static_cast<pid_t>(
      ::syscall(SYS_clone, CLONE_PARENT | told | SIGCHLD, nullptr, nullptr, thread_id, thread_id));
}

/// What `ps` shows lies where the arguments of the server were.
void show(int argc, char** argv, const std::string& arguments) {
  char* const begin = argv[0];
  const auto room = static_cast<std::size_t>(argv[argc - 1] + std::strlen(argv[argc - 1]) - begin);
  const auto line = std::string(argv[0]) + '\0' + arguments;
  std::fill_n(begin, room, '\0');
  std::copy_n(line.data(), std::min(line.size(), room - 1), begin);
}

struct asked_child {
  order how;
  std::string arguments;
  child_fds fds{-1, -1, -1, -1};
};

/// None: nobody is there any more, or what came is no order.
bool take_order(int asked, asked_child& child) {
  rights with{};
  child.arguments.resize(order_bytes_max);
  std::array<iovec, 2> parts{
      {{&child.how, sizeof child.how}, {child.arguments.data(), order_bytes_max}}};
  auto m = message_of(parts, with);
  ssize_t n = 0;
  while ((n = ::recvmsg(asked, &m, MSG_CMSG_CLOEXEC)) < 0 && errno == EINTR) {
  }
  if (n <= static_cast<ssize_t>(sizeof child.how) || (m.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) != 0)
    return false;
  child.arguments.resize(static_cast<std::size_t>(n) - sizeof child.how);
  child_fds came{-1, -1, -1, -1};
  if (const auto* head = CMSG_FIRSTHDR(&m))
    std::memcpy(came.data(), CMSG_DATA(head), head->cmsg_len - CMSG_LEN(0));
  for (std::size_t i = 0, next = 0; i < came.size(); ++i)
    if ((child.how.given & (1u << i)) != 0) child.fds[i] = came[next++];
  return true;
}

[[noreturn]] void begin_child(asked_child& child, int argc, char** argv, int (*run)(int, char**)) {
  if (child.how.in_own_group) ::setpgid(0, 0);
  // 0 to 2 are /dev/null in the server, and none that came is below 4.
  for (int i = 0; i < 4; ++i)
    if (const int fd = child.fds[static_cast<std::size_t>(i)]; fd >= 0) ::dup2(fd, i);
  ::close_range(child.fds[3] >= 0 ? 4 : 3, ~0U, 0);
  show(argc, argv, child.arguments);
  std::string name = "muster-box";
  std::vector<char*> words{name.data()};
  for (std::size_t at = 0; at < child.arguments.size(); at = child.arguments.find('\0', at) + 1)
    words.push_back(child.arguments.data() + at);
  words.push_back(nullptr);
  const int code = run(static_cast<int>(words.size()) - 1, words.data());
  std::fflush(nullptr);
  ::_exit(code);  // nothing of it needs to be torn down
}

}  // namespace

result<pid_t> ask_for_child(int server, const std::vector<std::string>& arguments,
                            const child_fds& fds, bool in_own_group) {
  order how{0, in_own_group};
  std::string words;
  for (const auto& a : arguments) words += a + '\0';
  if (words.size() > order_bytes_max)
    return fail(errc::too_large, "the arguments of muster-box are too long");
  rights with{};
  std::array<iovec, 2> parts{{{&how, sizeof how}, {words.data(), words.size()}}};
  auto m = message_of(parts, with);
  child_fds given{};
  std::size_t count = 0;
  for (std::size_t i = 0; i < fds.size(); ++i)
    if (fds[i] >= 0) {
      how.given = static_cast<unsigned char>(how.given | (1u << i));
      given[count++] = fds[i];
    }
  m.msg_controllen = count == 0 ? 0 : CMSG_SPACE(count * sizeof(int));
  if (auto* head = CMSG_FIRSTHDR(&m)) {
    head->cmsg_level = SOL_SOCKET;
    head->cmsg_type = SCM_RIGHTS;
    head->cmsg_len = CMSG_LEN(count * sizeof(int));
    std::memcpy(CMSG_DATA(head), given.data(), count * sizeof(int));
  }
  if (::sendmsg(server, &m, MSG_NOSIGNAL) < 0)
    return fail(errc::unavailable, "the muster-box fork server no longer accepts requests");
  pid_t child = -1;
  ssize_t n = 0;
  while ((n = ::recv(server, &child, sizeof child, 0)) < 0 && errno == EINTR) {
  }
  if (n != sizeof child)
    return fail(errc::unknown_outcome, "muster-box did not confirm that the process was started");
  if (child < 0)
    return fail(errc::unavailable,
                std::string("failed to start a process: ") + std::strerror(-child));
  if (in_own_group) ::setpgid(child, child);  // it does, too: whoever comes first
  return child;
}

int serve_forks(int asked, int argc, char** argv, int (*run)(int, char**)) {
  ::unsetenv("LD_BIND_NOW");  // it would slow down the programs that the children start
  for (;;) {
    asked_child child;
    if (!take_order(asked, child)) return 0;
    const pid_t pid = fork_beside();
    if (pid == 0) begin_child(child, argc, argv, run);
    const pid_t said = pid < 0 ? -errno : pid;
    for (const int fd : child.fds)
      if (fd >= 0) ::close(fd);
    if (::send(asked, &said, sizeof said, MSG_NOSIGNAL) < 0) return 0;
  }
}

}  // namespace muster::host
