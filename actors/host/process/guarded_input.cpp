#include "actors/host/process/guarded_input.hpp"

#include "actors/host/process/pipe_readers.hpp"
#include "actors/host/process/process.hpp"
#include "storage/disk/descriptor.hpp"

#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

namespace muster::host {

namespace {

/// A message of one byte that carries both ends of a pipe.
struct pipe_message {
  int ends[2]{-1, -1};

  bool send(int socket) {
    auto* head = CMSG_FIRSTHDR(&header_);
    head->cmsg_level = SOL_SOCKET;
    head->cmsg_type = SCM_RIGHTS;
    head->cmsg_len = CMSG_LEN(sizeof ends);
    std::memcpy(CMSG_DATA(head), ends, sizeof ends);
    return ::sendmsg(socket, &header_, MSG_NOSIGNAL) == 1;
  }

  bool receive(int socket) {
    if (::recvmsg(socket, &header_, MSG_CMSG_CLOEXEC | MSG_DONTWAIT) != 1) return false;
    const auto* head = CMSG_FIRSTHDR(&header_);
    if (!head || head->cmsg_len != CMSG_LEN(sizeof ends)) return false;
    std::memcpy(ends, CMSG_DATA(head), sizeof ends);
    return true;
  }

private:
  char byte_ = 0;
  iovec part_{&byte_, 1};
  alignas(cmsghdr) char rights_[CMSG_SPACE(sizeof ends)]{};
  msghdr header_ = [this] {
    msghdr made{};
    made.msg_iov = &part_;
    made.msg_iovlen = 1;
    made.msg_control = rights_;
    made.msg_controllen = sizeof rights_;
    return made;
  }();
};

failure input_pipe_failure(const std::string& action) {
  return fail(errc::unavailable,
              "failed to " + action + " the pipe for the command's input: " + std::strerror(errno));
}

}  // namespace

result<guarded_pipe> make_guarded_pipe() {
  pipe_message message;
  if (::pipe2(message.ends, O_CLOEXEC) != 0) return input_pipe_failure("create");
  const storage::descriptor read_end(message.ends[0]);
  storage::descriptor write_end(message.ends[1]);
  int sockets[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) != 0)
    return input_pipe_failure("guard");
  storage::descriptor guard(sockets[0]);
  storage::descriptor helper_end(sockets[1]);
  // The queued message keeps the pipe open even if musterd dies before muster-box has started.
  if (::fcntl(write_end.fd, F_SETFL, O_NONBLOCK) != 0 || !message.send(guard.fd))
    return input_pipe_failure("pass on");
  return guarded_pipe{std::exchange(write_end.fd, -1), std::exchange(guard.fd, -1),
                      std::exchange(helper_end.fd, -1)};
}

void confirm_input(int guard) {
  ::send(guard, "1", 1, MSG_NOSIGNAL);  // fails only if muster-box has exited
}

result<input_guard> input_guard::take() {
  input_guard taken;
  struct stat about{};
  if (::fstat(STDIN_FILENO, &about) != 0 || !S_ISSOCK(about.st_mode)) return taken;
  pipe_message message;
  if (!message.receive(STDIN_FILENO)) return input_pipe_failure("receive");
  const storage::descriptor read_end(message.ends[0]);
  taken.write_end_ = message.ends[1];
  taken.guard_ = ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3);
  if (taken.guard_ < 0 || ::dup2(read_end.fd, STDIN_FILENO) < 0) return input_pipe_failure("open");
  return taken;
}

bool input_guard::end_if_complete() {
  char byte = 0;
  if (TEMP_FAILURE_RETRY(::read(guard_, &byte, 1)) != 1) return false;
  ::close(std::exchange(write_end_, -1));
  ::close(std::exchange(guard_, -1));
  return true;
}

void input_guard::kill_command() const {
  // A process outside the group holds the input open until the readers have died.
  const pid_t group = ::getpgrp();
  const pid_t killer = ::fork();
  if (killer == 0) {
    ::setsid();
    ::close_range(STDIN_FILENO, STDERR_FILENO, 0);
    ::kill(-group, SIGKILL);
    kill_pipe_readers(write_end_);
    ::_exit(0);
  }
  if (killer > 0) wait_for_end(killer);
  ::kill(0, SIGKILL);
  ::_exit(128 + SIGKILL);
}

}  // namespace muster::host
