#include "actors/host/process/process.hpp"

#include "actors/host/process/fork_server.hpp"
#include "actors/host/process/helper_log.hpp"
#include "actors/host/process/helper_process.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/log_lines.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/activity.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <mutex>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

extern char** environ;

namespace muster::host {

namespace {

constexpr std::size_t text_bytes_max = 16u << 10;
constexpr int unknown_end = 255;

/// A process that may be killed with all its children leads a group of its own.
enum class group : unsigned char { own, ours };

struct actions {
  posix_spawn_file_actions_t files;
  posix_spawnattr_t attributes;
  explicit actions(group in) {
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attributes);
    sigset_t none;
    sigset_t all;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setpgroup(&attributes, 0);
    posix_spawnattr_setflags(&attributes,
                             static_cast<short>(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                                (in == group::own ? POSIX_SPAWN_SETPGROUP : 0)));
  }
  ~actions() {
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
  }
  actions(const actions&) = delete;
  actions& operator=(const actions&) = delete;
  void give(int from, int to) {
    if (from < 0)
      posix_spawn_file_actions_addopen(&files, to, "/dev/null", O_RDWR, 0);
    else
      posix_spawn_file_actions_adddup2(&files, from, to);
  }
};

std::string beside_this(const std::string& name) {
  std::string own(4096, '\0');
  const auto n = ::readlink("/proc/self/exe", own.data(), own.size());
  own.resize(static_cast<std::size_t>(std::max<ssize_t>(n, 0)));
  return own.substr(0, own.rfind('/') + 1) + name;
}

failure missing(const std::string& program) {
  return fail(errc::unavailable,
              program + " is missing: it must be installed in the same directory as musterd");
}

/// Opened once: an upgrade puts another in its place, and this build goes on with its own. A build
/// for ThreadSanitizer, which cannot follow liblxc into a container, is told of one without it, and
/// keeps its own libraries to itself.
const std::string& box_program() {
  static const std::string found = [] {
    if (const char* other = test_wish("MUSTER_TEST_HELPER")) return std::string(other);
    const auto program = beside_this("muster-box");
    const int fd = ::open(program.c_str(), O_PATH | O_CLOEXEC);
    std::error_code failed;
    return fd < 0 ? program
                  : "/proc/" + std::filesystem::read_symlink("/proc/self", failed).string() +
                        "/fd/" + std::to_string(fd);
  }();
  return found;
}

std::vector<char*> helper_environment() {
  const bool is_other = test_wish("MUSTER_TEST_HELPER") != nullptr;
  std::vector<char*> all;
  for (char** at = environ; *at; ++at)
    if (!is_other || !std::string_view(*at).starts_with("LD_LIBRARY_PATH=")) all.push_back(*at);
  all.push_back(nullptr);
  return all;
}

}  // namespace

namespace {

result<pid_t> spawn(const std::string& program, const char* shown,
                    const std::vector<std::string>& arguments, const child_io& io,
                    std::vector<char*> environment, group in, int message = -1) {
  std::vector<char*> argv{const_cast<char*>(shown)};
  for (const auto& a : arguments) argv.push_back(const_cast<char*>(a.c_str()));
  argv.push_back(nullptr);
  actions a(in);
  a.give(io.in, 0);
  a.give(io.out, 1);
  a.give(io.err, 2);
  if (message >= 0) a.give(message, message_fd);
  posix_spawn_file_actions_addclosefrom_np(&a.files, message >= 0 ? message_fd + 1 : message_fd);
  pid_t child = 0;
  if (const int code = posix_spawn(&child, program.c_str(), &a.files, &a.attributes, argv.data(),
                                   environment.data());
      code != 0)
    return fail(errc::unavailable,
                std::string("failed to start a process: ") + std::strerror(code));
  return child;
}

/// Only in memory, and only for the child.
result<int> file_of(const std::string& message) {
  const int fd = ::memfd_create("message", MFD_CLOEXEC);
  if (fd < 0)
    return fail(errc::unavailable,
                std::string("failed to create the request for the helper process: ") +
                    std::strerror(errno));
  for (std::size_t at = 0; at < message.size();) {
    const auto n = ::write(fd, message.data() + at, message.size() - at);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) {
      ::close(fd);
      return fail(errc::unavailable,
                  std::string("failed to write the request for the helper process: ") +
                      std::strerror(errno));
    }
    at += static_cast<std::size_t>(n);
  }
  ::lseek(fd, 0, SEEK_SET);
  return fd;
}

/// The muster-box that waits, and its socket. Begun with the first order, and anew if it has gone.
class waiting_box {
public:
  result<pid_t> child(const std::vector<std::string>& arguments, const child_fds& fds, group in) {
    const std::lock_guard one_at_a_time(lock_);
    if (auto there = has_gone() ? begin() : ok(); !there) return there.error();
    auto child = ask_for_child(asked_, arguments, fds, in == group::own);
    if (!child) end();  // whoever has not answered may do so later
    return child;
  }

private:
  [[nodiscard]] bool has_gone() const {
    pollfd p{asked_, POLLIN, 0};
    return asked_ < 0 || ::poll(&p, 1, 0) != 0;
  }

  status begin() {
    end();
    const auto& program = box_program();
    if (::access(program.c_str(), X_OK) != 0) return missing(program);
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
      return fail(errc::unavailable,
                  std::string("failed to create a socket: ") + std::strerror(errno));
    const storage::descriptor theirs(ends[1]);
    asked_ = ends[0];
    const timeval patience{10, 0};
    ::setsockopt(asked_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    auto environment = helper_environment();
    std::string at_once = "LD_BIND_NOW=1";  // what it has not looked up its children would, each
    environment.insert(environment.begin(), at_once.data());
    auto begun = spawn(program, "muster-box", {fork_server_word, std::string(title_room, ' ')}, {},
                       std::move(environment), group::ours, theirs.fd);
    if (begun) server_ = *begun;
    return begun ? ok() : status(begun.error());
  }

  void end() {
    if (asked_ >= 0) ::close(asked_);
    if (server_ > 0) {
      ::kill(server_, SIGKILL);
      wait_for_end(server_);
    }
    asked_ = -1;
    server_ = 0;
  }

  std::mutex lock_;
  int asked_ = -1;
  pid_t server_ = 0;
};

result<pid_t> spawn_helper(const std::vector<std::string>& arguments, const child_io& io,
                           const std::string& message, group in) {
  static waiting_box box;
  if (message.empty()) return box.child(arguments, {io.in, io.out, io.err, -1}, in);
  auto file = file_of(message);
  if (!file) return file.error();
  auto child = box.child(arguments, {io.in, io.out, io.err, *file}, in);
  ::close(*file);
  return child;
}

using sink = std::function<status(std::string_view)>;

/// A pipe that the child writes to. Each part moves the deadline, if it is one for silence.
struct channel {
  int fd = -1;
  bool is_open = false;
  sink take;
};

/// Passes on what the child writes until it ends, then what is left; kills it and its children when
/// the time is over or somebody takes no more.
status pass_on(pid_t child, std::vector<channel>& from, std::chrono::milliseconds deadline,
               bool is_silence) {
  const storage::descriptor exited(static_cast<int>(::syscall(SYS_pidfd_open, child, 0)));
  auto end = std::chrono::steady_clock::now() + deadline;
  constexpr int bulk_pipe_bytes = 256 << 10;
  std::vector<char> part(1u << 16);
  for (;;) {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
        end - std::chrono::steady_clock::now());
    if (left.count() <= 0)
      return fail(errc::timed_out,
                  "the helper process timed out after " + std::to_string(deadline.count()) + " ms");
    std::vector<pollfd> p{{exited.fd, POLLIN, 0}};
    for (const auto& c : from) p.push_back({c.is_open ? c.fd : -1, POLLIN, 0});
    ::poll(p.data(), p.size(), static_cast<int>(left.count()));
    bool has_read = false;
    for (std::size_t i = 0; i < from.size(); ++i) {
      auto& c = from[i];
      if (p[i + 1].revents == 0) continue;
      const auto n = ::read(c.fd, part.data(), part.size());
      if (n < 0 && errno == EINTR) continue;
      c.is_open = n > 0;  // closed, and the child goes on
      if (n <= 0) continue;
      has_read = true;
      if (auto taken = c.take({part.data(), static_cast<std::size_t>(n)}); !taken) return taken;
      if (std::cmp_less(n, part.size()) || n == bulk_pipe_bytes) continue;
      part.resize(bulk_pipe_bytes);  // the pipe was full, so the child writes much
      ::fcntl(c.fd, F_SETPIPE_SZ, bulk_pipe_bytes);
    }
    if (has_read && is_silence) end = std::chrono::steady_clock::now() + deadline;
    if (!has_read && p[0].revents) return ok();
  }
}

/// Closes the pipes.
result<process_end> follow(pid_t child, int errors, std::chrono::milliseconds deadline,
                           int content = -1, const sink& take = {}) {
  const storage::awaiting waits("the child process " + std::to_string(child));
  process_end end;
  std::vector<channel> from;
  from.push_back({errors, true, [&](std::string_view text) {
                    if (end.text.size() < text_bytes_max) end.text.append(text);
                    return ok();
                  }});
  if (content >= 0) from.push_back({content, true, take});
  auto passed = pass_on(child, from, deadline, content >= 0);
  if (!passed) ::kill(-child, SIGKILL);
  end.code = wait_for_end(child);
  for (const auto& c : from) ::close(c.fd);
  return passed ? result<process_end>(std::move(end)) : passed.error();
}

/// Starts a helper whose standard error goes to `follow_helper`.
result<pid_t> spawn_followed_helper(std::vector<std::string> arguments, const child_io& io,
                                    const std::string& message) {
  if (is_logged(log_part::server, log_level::debug)) arguments.emplace_back(helper_debug_flag);
  return spawn_helper(arguments, io, message, group::own);
}

result<process_end> follow_helper(const std::string& command, pid_t child, int errors,
                                  std::chrono::milliseconds deadline, int content = -1,
                                  const sink& take = {}) {
  auto ended = follow(child, errors, deadline, content, take);
  if (ended) ended->text = log_helper_lines(command, ended->text);
  return ended;
}

std::string package_of(const std::string& program) {
  constexpr std::pair<std::string_view, const char*> all[]{
      {"nft", "nftables"}, {"dnsmasq", "dnsmasq-base"}, {"ip", "iproute2"},
      {"tc", "iproute2"},  {"modprobe", "kmod"},        {"mount", "mount"}};
  for (const auto& [name, package] : all)
    if (name == program) return package;
  return "util-linux";
}

}  // namespace

result<pid_t> spawn_box(const std::vector<std::string>& arguments, const child_io& io,
                        const std::string& message) {
  return spawn_helper(arguments, io, message, group::ours);
}

result<pid_t> spawn_beside(const std::string& name, const child_io& io) {
  const auto program = beside_this(name);
  if (::access(program.c_str(), X_OK) != 0) return missing(program);
  return spawn(program, name.c_str(), {}, io, {nullptr}, group::own);
}

result<std::string> take_message() {
  constexpr std::size_t bytes_max = 64u << 20;
  std::string all;
  std::vector<char> part(1u << 16);
  for (;;) {
    const auto n = ::read(message_fd, part.data(), part.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return fail(errc::corrupt, "the helper process failed to read its request");
    if (n == 0) break;
    if (all.size() > bytes_max)
      return fail(errc::too_large, "the request to the helper process is too large");
    all.append(part.data(), static_cast<std::size_t>(n));
  }
  ::close(message_fd);
  return all;
}

int wait_for_end(pid_t child) {
  int state = 0;
  pid_t ended = -1;
  while ((ended = ::waitpid(child, &state, 0)) < 0 && errno == EINTR) {
  }
  if (ended < 0) return unknown_end;
  return WIFEXITED(state) ? WEXITSTATUS(state) : 128 + WTERMSIG(state);
}

result<process_end> run_box(const std::vector<std::string>& arguments,
                            std::chrono::milliseconds deadline, const std::string& message,
                            int in) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return fail(errc::unavailable, "failed to create a pipe");
  auto child = spawn_followed_helper(arguments, {in, -1, ends[1]}, message);
  ::close(ends[1]);
  if (child) return follow_helper(arguments.front(), *child, ends[0], deadline);
  ::close(ends[0]);
  return child.error();
}

result<process_end> run_box_into(const std::vector<std::string>& arguments,
                                 std::chrono::milliseconds silence, const std::string& message,
                                 const sink& take) {
  int errors[2];
  int content[2];
  if (::pipe2(errors, O_CLOEXEC) != 0) return fail(errc::unavailable, "failed to create a pipe");
  if (::pipe2(content, O_CLOEXEC) != 0) {
    ::close(errors[0]);
    ::close(errors[1]);
    return fail(errc::unavailable, "failed to create a pipe");
  }
  auto child = spawn_followed_helper(arguments, {-1, content[1], errors[1]}, message);
  ::close(errors[1]);
  ::close(content[1]);
  if (child) return follow_helper(arguments.front(), *child, errors[0], silence, content[0], take);
  ::close(errors[0]);
  ::close(content[0]);
  return child.error();
}

namespace {

/// All of it, each piece within the time.
status feed(int pipe, std::string_view part, std::chrono::milliseconds idle_timeout) {
  while (!part.empty()) {
    pollfd p{pipe, POLLOUT, 0};
    const int ready = ::poll(&p, 1, static_cast<int>(idle_timeout.count()));
    if (ready < 0 && errno == EINTR) continue;
    if (ready == 0)
      return fail(errc::timed_out,
                  "timed out writing to the helper process: the disk may be stalled");
    const auto n = ::write(pipe, part.data(), part.size());
    if (n < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (n < 0) return fail(errc::refused, "the helper process stopped reading its input");
    part.remove_prefix(static_cast<std::size_t>(n));
  }
  return ok();
}

}  // namespace

result<process_end> run_box_from(const std::vector<std::string>& arguments,
                                 std::chrono::milliseconds idle_timeout, const std::string& message,
                                 const part_source& give) {
  int errors[2];
  int content[2];
  if (::pipe2(errors, O_CLOEXEC) != 0) return fail(errc::unavailable, "failed to create a pipe");
  const storage::descriptor heard(errors[0]);
  if (::pipe2(content, O_CLOEXEC) != 0) {
    ::close(errors[1]);
    return fail(errc::unavailable, "failed to create a pipe");
  }
  ::fcntl(content[1], F_SETFL, O_NONBLOCK);
  auto child = spawn_followed_helper(arguments, {content[0], -1, errors[1]}, message);
  ::close(errors[1]);
  ::close(content[0]);
  const auto given =
      child ? give([&](std::string_view part) { return feed(content[1], part, idle_timeout); })
            : status(child.error());
  if (child && !given) ::kill(-*child, SIGKILL);  // else it would take what has come for all
  ::close(content[1]);
  if (!child) return child.error();
  auto ended = follow_helper(arguments.front(), *child, ::dup(heard.fd), idle_timeout);
  // Its own words are better than that it has gone.
  return given || (ended && !ended->text.empty()) ? std::move(ended) : given.error();
}

result<process_end> run_box_with(const std::vector<std::string>& arguments,
                                 std::chrono::milliseconds idle_timeout, const std::string& message,
                                 const talker& talk) {
  int errors[2];
  int in[2];
  int out[2];
  if (::pipe2(errors, O_CLOEXEC) != 0) return fail(errc::unavailable, "failed to create a pipe");
  const storage::descriptor heard(errors[0]);
  const storage::descriptor said(errors[1]);
  // Nobody reads it before the end: a helper that complains without end is not to wait for that.
  ::fcntl(errors[1], F_SETFL, O_NONBLOCK);
  if (::pipe2(in, O_CLOEXEC) != 0) return fail(errc::unavailable, "failed to create a pipe");
  if (::pipe2(out, O_CLOEXEC) != 0) {
    ::close(in[0]);
    ::close(in[1]);
    return fail(errc::unavailable, "failed to create a pipe");
  }
  const storage::descriptor from(out[0]);
  auto child = spawn_followed_helper(arguments, {in[0], out[1], errors[1]}, message);
  ::close(in[0]);
  ::close(out[1]);
  if (!child) {
    ::close(in[1]);
    return child.error();
  }
  const auto talked = talk(in[1], from.fd);
  if (!talked) ::kill(-*child, SIGKILL);
  auto ended = follow_helper(arguments.front(), *child, ::dup(heard.fd), idle_timeout);
  // Its own words are better than that it has gone.
  return talked || (ended && !ended->text.empty()) ? std::move(ended) : talked.error();
}

std::string find_program(const std::string& name) {
  for (const char* folder :
       {"/usr/sbin/", "/sbin/", "/usr/bin/", "/bin/", "/usr/local/sbin/", "/usr/local/bin/"})
    if (::access((folder + name).c_str(), X_OK) == 0) return folder + name;
  return {};
}

bool has_program(const std::string& name) { return !find_program(name).empty(); }

namespace {

failure missing_program(const std::string& name, const char* package) {
  return fail(errc::refused, "the program " + name + " is missing: install the Debian package " +
                                 (package ? package : package_of(name)));
}

result<pid_t> spawn_program(const std::vector<std::string>& command, const child_io& io, group in,
                            const char* package) {
  const auto& name = command.front();
  const auto program = find_program(name);
  if (program.empty()) return missing_program(name, package);
  return spawn(program, name.c_str(), {command.begin() + 1, command.end()}, io,
               helper_environment(), in);
}

/// @param take receives the standard output; if empty, that output is returned with the error
/// output
result<std::string> run_to_end(const std::vector<std::string>& command,
                               std::chrono::milliseconds deadline, const char* package,
                               const sink& take) {
  const auto& name = command.front();
  int errors[2]{-1, -1};
  int output[2]{-1, -1};
  const bool has_pipes =
      ::pipe2(errors, O_CLOEXEC) == 0 && (!take || ::pipe2(output, O_CLOEXEC) == 0);
  const auto child = has_pipes
                         ? spawn_program(command, {-1, take ? output[1] : errors[1], errors[1]},
                                         group::own, package)
                         : fail(errc::unavailable, "failed to create a pipe");
  for (const int fd : {errors[1], output[1], child ? -1 : errors[0], child ? -1 : output[0]})
    if (fd >= 0) ::close(fd);
  if (!child) return child.error();
  auto ended = follow(*child, errors[0], deadline, output[0], take);
  if (!ended) return fail(ended.error().code, name + ": " + ended.error().detail);
  while (ended->text.ends_with('\n')) ended->text.pop_back();
  if (ended->code != 0)
    return fail(errc::refused,
                name + ": " +
                    (ended->text.empty() ? "exited with code " + std::to_string(ended->code)
                                         : ended->text));
  return std::move(ended->text);
}

}  // namespace

result<std::string> run_program(const std::vector<std::string>& command,
                                std::chrono::milliseconds deadline, const char* package) {
  return run_to_end(command, deadline, package, {});
}

result<std::string> program_output(const std::vector<std::string>& command,
                                   std::chrono::milliseconds idle_timeout, const char* package) {
  std::string output;
  const auto ended = run_to_end(command, idle_timeout, package, [&](std::string_view part) {
    output += part;
    return ok();
  });
  while (output.ends_with('\n')) output.pop_back();
  return ended ? output : ended;
}

status run_attached(const std::vector<std::string>& command, const char* package) {
  const auto child =
      spawn_program(command, {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}, group::ours, package);
  if (!child) return child.error();
  const int code = wait_for_end(*child);
  return code == 0
             ? ok()
             : fail(errc::refused, command.front() + " exited with code " + std::to_string(code));
}

result<pid_t> start_program(const std::vector<std::string>& command,
                            std::vector<std::string> environment, const child_io& io,
                            const char* package) {
  const auto program = find_program(command.front());
  if (program.empty()) return missing_program(command.front(), package);
  auto variables = helper_environment();
  for (auto& one : environment) {
    const auto name = one.substr(0, one.find('=') + 1);
    std::erase_if(variables, [&](const char* other) {
      return other && std::string_view(other).starts_with(name);
    });
    variables.insert(variables.begin(), one.data());
  }
  std::vector<std::string> arguments{"--pdeathsig", "KILL", program};
  arguments.insert(arguments.end(), command.begin() + 1, command.end());
  return spawn(find_program("setpriv"), "setpriv", arguments, io, std::move(variables), group::own);
}

}  // namespace muster::host
