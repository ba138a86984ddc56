#include "actors/workflows/sessions/vga_console.hpp"

#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qmp.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>

namespace muster::workflows {

result<int> vga_console::connect() {
  constexpr std::size_t pipes_max = 32;
  if (pipe_count_ >= pipes_max) return fail(errc::busy, "the VGA console has too many connections");
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return instances::vms::errno_failure("create a socket");
  storage::descriptor ours(ends[0]);
  const storage::descriptor theirs(ends[1]);
  instances::vms::qmp to(directory_, "screen");
  MUSTER_TRY(to.pass_descriptor("viewer", theirs.fd));
  MUSTER_TRY(
      to.execute("add_client", {{"protocol", "spice"}, {"fdname", "viewer"}, {"skipauth", true}}));
  return std::exchange(ours.fd, -1);
}

void vga_console::attach(const std::shared_ptr<websocket>& socket,
                         const std::shared_ptr<storage::descriptor>& line) {
  socket->on_message = [line](ws_op, const std::string& data) {
    // Disconnect a client that sends more than QEMU accepts at once: keyboard and mouse input is
    // small.
    if (line && ::send(line->fd, data.data(), data.size(), MSG_DONTWAIT | MSG_NOSIGNAL) !=
                    static_cast<ssize_t>(data.size()))
      ::shutdown(line->fd, SHUT_RDWR);
  };
  socket->on_close = [] {};
  ++pipe_count_;
  attached_.push({socket, line});
}

void vga_console::run(const std::function<bool()>& keep_going) {
  constexpr std::chrono::seconds comes_within{30};
  const auto began = std::chrono::steady_clock::now();
  for (bool has_come = false; keep_going();) {
    const auto now = pipes();
    const bool is_left = std::any_of(now.begin(), now.end(),
                                     [](const pipe& p) { return !p.line && !p.socket->is_open(); });
    has_come = has_come || !now.empty();
    if (is_left ||
        (now.empty() && (has_come || std::chrono::steady_clock::now() - began > comes_within)))
      break;
    relay(now);
  }
  for (const auto& one : pipes()) {
    if (one.line) ::shutdown(one.line->fd, SHUT_RDWR);
    one.socket->close();
  }
}

std::vector<vga_console::pipe> vga_console::pipes() {
  for (auto& one : attached_.take()) pipes_.push_back(std::move(one));
  pipe_count_ -= std::erase_if(pipes_, [](const pipe& p) {
    return p.line && !p.socket->is_open() && (::shutdown(p.line->fd, SHUT_RDWR), true);
  });
  return pipes_;
}

void vga_console::relay(const std::vector<pipe>& all) {
  constexpr std::size_t backlog_max = 1U << 20;
  constexpr int again_ms = 50;
  std::vector<pollfd> ready;
  ready.reserve(all.size());
  for (const auto& one : all)
    ready.push_back(
        {one.line && one.socket->backlog_bytes() < backlog_max ? one.line->fd : -1, POLLIN, 0});
  ::poll(ready.data(), ready.size(), again_ms);
  std::string part(64U << 10, '\0');
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (ready[i].revents == 0) continue;
    const auto n = ::read(ready[i].fd, part.data(), part.size());
    if (n > 0)
      all[i].socket->send(ws_op::binary, {part.data(), static_cast<std::size_t>(n)});
    else
      all[i].socket->close();
  }
}

result<std::string> screen_directory(const std::string& data_dir, const instance& i) {
  auto directory = instances::container_directory(data_dir, i.head.id) + instances::vms::run_name;
  if (const auto has = instances::vms::load_hardware(directory); has && has->base.has_screen)
    return directory;
  return fail(errc::bad_request,
              "The virtual machine has no VGA console: install QEMU's modules for SPICE on its "
              "member, and start it again");
}

/// QEMU may not open files, so it is passed a descriptor, which must be write-only: QEMU
/// accepts only the mode in which it would have opened the file.
result<std::string> take_screenshot(const std::string& directory) {
  constexpr std::size_t picture_bytes_max = 32U << 20;
  const storage::descriptor file(::memfd_create("picture", MFD_CLOEXEC));
  const auto path = "/proc/self/fd/" + std::to_string(file.fd);
  const storage::descriptor theirs(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (theirs.fd < 0) return instances::vms::errno_failure("create a file for the screenshot");
  instances::vms::qmp to(directory, "screen");
  const auto added = to.query("add-fd", {}, theirs.fd);
  MUSTER_TRY(added);
  const auto set = static_cast<std::uint64_t>(added->object("return").number("fdset-id"));
  const auto taken = to.execute(
      "screendump", {{"filename", "/dev/fdset/" + std::to_string(set)}, {"format", "png"}});
  ignore_error(to.execute("remove-fd", {{"fdset-id", set}}),
               "the screenshot is not affected, and at worst QEMU keeps a descriptor");
  return taken ? storage::read_file(path, picture_bytes_max) : taken.error();
}

}  // namespace muster::workflows
