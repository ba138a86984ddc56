#include "actors/workflows/sessions/exec_recorded.hpp"

#include "actors/host/tree.hpp"
#include "actors/instances/exec.hpp"
#include "storage/identity.hpp"

#include <cerrno>
#include <chrono>
#include <fcntl.h>
#include <filesystem>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// A file that takes so much and no more.
class recording {
public:
  explicit recording(const std::string& path)
      : fd_(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600)) {}
  ~recording() {
    if (fd_ >= 0) ::close(fd_);
  }
  recording(const recording&) = delete;
  recording& operator=(const recording&) = delete;
  [[nodiscard]] bool is_open() const { return fd_ >= 0; }
  void take(std::string_view bytes) {
    bytes = bytes.substr(0, std::min(bytes.size(), exec_recorded_bytes_max - taken_));
    taken_ += bytes.size();
    while (!bytes.empty()) {
      const auto n = ::write(fd_, bytes.data(), bytes.size());
      if (n < 0 && errno != EINTR) return;  // a full disk ends no command
      bytes.remove_prefix(n > 0 ? static_cast<std::size_t>(n) : 0);
    }
  }

private:
  int fd_;
  std::size_t taken_ = 0;
};

/// False: nothing more comes; the descriptor is closed.
bool carry(int& from, recording& to) {
  char part[65536];
  const auto n = ::read(from, part, sizeof part);
  if (n > 0) to.take({part, static_cast<std::size_t>(n)});
  if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR))) return true;
  ::close(from);
  from = -1;
  return false;
}

bool is_output_name(std::string_view name) {
  return name.starts_with("exec_") &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") ==
             std::string_view::npos;
}

}  // namespace

result<int> exec_recorded(const instances::instance_drivers& drivers, const instances::container& c,
                          const instances::exec_spec& what, const std::string& directory,
                          const std::vector<std::string>& files) {
  std::error_code failed;
  std::filesystem::create_directories(directory, failed);
  ::chmod(directory.c_str(), 0700);
  recording out(directory + "/" + files[0]);
  recording err(directory + "/" + files[1]);
  if (!out.is_open() || !err.is_open())
    return fail(errc::refused, "the output of the command cannot be stored");
  auto p = instances::begin_exec(drivers, c, what, 0, 0);
  if (!p) return p.error();
  p->close_stdin();
  // Who is left behind may keep the output open: the end of the command is the end.
  constexpr auto rest_time_max = std::chrono::seconds(2);
  auto ends_by = std::chrono::steady_clock::time_point::max();
  for (bool has_ended = false; std::chrono::steady_clock::now() < ends_by;) {
    pollfd fds[3] = {
        {p->out, POLLIN, 0}, {p->err, POLLIN, 0}, {has_ended ? -1 : p->exited, POLLIN, 0}};
    ::poll(fds, 3, has_ended ? 0 : -1);
    if (fds[2].revents) {
      has_ended = true;
      ends_by = std::chrono::steady_clock::now() + rest_time_max;
    }
    bool heard = false;
    if (fds[0].revents) heard = carry(p->out, out);
    if (fds[1].revents) heard = carry(p->err, err) || heard;
    if (has_ended && !fds[2].revents && !heard) break;
  }
  return host::wait_for_end(p->helper);
}

std::vector<std::string> list_recorded_output(const std::string& directory) {
  return host::names_in(directory);
}

result<std::string> read_recorded_output(const std::string& directory, const std::string& name) {
  if (!is_output_name(name)) return fail(errc::not_found, "not found");
  return storage::read_file(directory + "/" + name, exec_recorded_bytes_max);
}

bool delete_recorded_output(const std::string& directory, const std::string& name) {
  return is_output_name(name) && ::unlink((directory + "/" + name).c_str()) == 0;
}

}  // namespace muster::workflows
