#include "actors/workflows/sessions/exec_recorded.hpp"

#include "actors/host/tree.hpp"
#include "actors/instances/exec.hpp"
#include "actors/workflows/sessions/late_output.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// The file for one output of a command.
class recording {
public:
  recording(std::string path, bool is_restricted)
      : path_(std::move(path)),
        file_(::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600)),
        is_restricted_(is_restricted) {}
  [[nodiscard]] bool is_open() const { return file_.fd >= 0; }

  status append(std::string_view bytes) {
    size_ += bytes.size();
    if (is_restricted_ && size_ > restricted_recording_bytes_max)
      return fail(
          errc::too_large,
          "a restricted project can record at most 1 GiB; read the output over a WebSocket");
    if (size_ > room_until_) {
      if (auto room = storage::check_room(path_, room_step_bytes); !room) return room;
      room_until_ += room_step_bytes;
    }
    return storage::write_all(file_.fd, bytes) ? ok() : fail(errc::refused, std::strerror(errno));
  }

  /// Appends what the pipe holds. Closes the pipe at its end, and sets `pipe` to -1.
  status read_from(int& pipe) {
    char part[65536];
    const auto n = ::read(pipe, part, sizeof part);
    if (n > 0) return append({part, static_cast<std::size_t>(n)});
    if (n == 0 || (errno != EAGAIN && errno != EINTR)) ::close(std::exchange(pipe, -1));
    return ok();
  }

private:
  /// The first step needs no free space beyond the Raft log's reserve, so that commands can still
  /// clean up a full disk.
  static constexpr std::uint64_t room_step_bytes = 16U << 20;

  const std::string path_;
  const storage::descriptor file_;
  const bool is_restricted_;
  std::uint64_t size_ = 0;
  std::uint64_t room_until_ = room_step_bytes;
};

/// Stores the output until the command has ended and its children have become silent.
status record_output(instances::exec_process& p, recording& out, recording& err) {
  constexpr int late_poll_ms = 50;
  late_output late;
  for (bool has_exited = false; !has_exited || (!late.is_over() && (p.out >= 0 || p.err >= 0));) {
    pollfd fds[3] = {
        {p.out, POLLIN, 0}, {p.err, POLLIN, 0}, {has_exited ? -1 : p.exited, POLLIN, 0}};
    const auto began = std::chrono::steady_clock::now();
    ::poll(fds, 3, has_exited ? late_poll_ms : -1);
    if (auto stored = fds[0].revents ? out.read_from(p.out) : ok(); !stored) return stored;
    if (auto stored = fds[1].revents ? err.read_from(p.err) : ok(); !stored) return stored;
    if (has_exited)
      late.add_wait(std::chrono::steady_clock::now() - began, fds[0].revents || fds[1].revents);
    has_exited = has_exited || fds[2].revents;
  }
  return late.has_reached_limit() ? err.append(late_output::limit_notice) : ok();
}

bool is_output_name(std::string_view name) {
  return name.starts_with("exec_") &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") ==
             std::string_view::npos;
}

}  // namespace

result<int> exec_recorded(const instances::instance_drivers& drivers, const instances::container& c,
                          const instances::exec_spec& what, const std::string& directory,
                          const std::vector<std::string>& files, bool is_restricted) {
  std::error_code failed;
  std::filesystem::create_directories(directory, failed);
  ::chmod(directory.c_str(), 0700);
  recording out(directory + "/" + files[0], is_restricted);
  recording err(directory + "/" + files[1], is_restricted);
  if (!out.is_open() || !err.is_open())
    return fail(errc::refused, "the output of the command cannot be stored");
  auto p = instances::begin_exec(drivers, c, what, 0, 0);
  if (!p) return p.error();
  p->close_stdin();
  const auto recorded = record_output(*p, out, err);
  if (!recorded) p->signal(SIGKILL);
  p->close_all();
  const int code = host::wait_for_end(p->helper);
  if (recorded) return code;
  for (const auto& name : files) delete_recorded_output(directory, name);
  return fail(errc::refused, "The command was killed, because its output cannot be recorded: " +
                                 recorded.error().detail);
}

std::vector<std::string> list_recorded_output(const std::string& directory) {
  return host::names_in(directory);
}

std::optional<std::string> recorded_output_path(const std::string& directory,
                                                const std::string& name) {
  auto path = directory + "/" + name;
  if (!is_output_name(name) || ::access(path.c_str(), F_OK) != 0) return std::nullopt;
  return path;
}

bool delete_recorded_output(const std::string& directory, const std::string& name) {
  return is_output_name(name) && ::unlink((directory + "/" + name).c_str()) == 0;
}

}  // namespace muster::workflows
