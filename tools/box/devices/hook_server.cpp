#include "tools/box/devices/hook_server.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"

#include <array>
#include <csignal>
#include <sys/prctl.h>

namespace muster::instances {

namespace {

/// Links to the server's pipes in /proc. Unlike a FIFO, they cannot block a client when the server
/// is gone.
constexpr const char* hook_request_link = "/hook.request";
constexpr const char* hook_reply_link = "/hook.reply";

[[noreturn]] void serve_hook(const std::string& directory, int request, int reply,
                             const std::function<status(const std::string&)>& run) {
  std::array<char, 32> line{};
  const auto size = ::read(request, line.data(), line.size());
  hook_server::remove_links(directory);
  const bool is_done =
      size > 1 && run(std::string(line.data(), static_cast<std::size_t>(size) - 1));
  ::_exit(is_done && storage::write_all(reply, "0\n") ? 0 : 1);
}

}  // namespace

hook_server::hook_server(std::string directory,
                         const std::function<status(const std::string&)>& run)
    : directory_(std::move(directory)) {
  std::array request{-1, -1};
  std::array reply{-1, -1};
  const pid_t parent = ::getpid();
  if (!run || ::pipe2(request.data(), O_CLOEXEC) != 0) return;
  if (::pipe2(reply.data(), O_CLOEXEC) == 0)
    process_ = child_process::start([&] {
      if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || ::getppid() != parent) ::_exit(1);
      serve_hook(directory_, request[0], reply[1], run);
    });
  const auto link = [&](int fd, const char* name) {
    const auto target = "/proc/" + std::to_string(process_.pid()) + "/fd/" + std::to_string(fd);
    return ::symlink(target.c_str(), (directory_ + name).c_str()) == 0;
  };
  if (!process_ || !link(reply[0], hook_reply_link) || !link(request[1], hook_request_link))
    remove_links(directory_);
  for (const int fd : {request[0], request[1], reply[0], reply[1]})
    if (fd >= 0) ::close(fd);
}

hook_server::~hook_server() {
  if (process_) remove_links(directory_);  // before `process_` kills the server
}

/// The first redirection completes the word "exec" that liblxc puts before a hook.
std::string hook_server::shell_client(const std::string& quoted_directory) {
  const auto request = quoted_directory + hook_request_link;
  return "</dev/null; if [ -p " + request + " ]; then code=; { echo $LXC_PID; read code; } <" +
         quoted_directory + hook_reply_link + " >" + request + "; exit ${code:-1}; fi; ";
}

void hook_server::remove_links(const std::string& directory) {
  for (const char* name : {hook_request_link, hook_reply_link})
    ::unlink((directory + name).c_str());
}

}  // namespace muster::instances
