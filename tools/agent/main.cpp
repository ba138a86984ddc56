/// The guest agent of VMs. The systemd units of Incus images find it on a CD-ROM under the name
/// incus-agent, and start it as root. It is linked statically, and needs only the virtio port.
#include "actors/host/qemu/agent_channels.hpp"
#include "actors/host/qemu/agent_messages.hpp"
#include "actors/host/sftp/server.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"
#include "tools/agent/network.hpp"
#include "tools/agent/services.hpp"

#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

/// Replaces the free-space check that the SFTP server calls before it writes. It always succeeds,
/// because a guest need not reserve space for a Raft log.
muster::status muster::storage::check_room(const std::string&, std::uint64_t) { return ok(); }

namespace muster::agent {

namespace {

using instances::vms::channels;
using instances::vms::message_type;

/// Opens the virtio port by its name in /sys, since not every guest has udev.
int open_port() {
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator("/sys/class/virtio-ports", none))
    if (text_of(entry.path() / "name") == "org.linuxcontainers.incus\n")
      return ::open(("/dev" / entry.path().filename()).c_str(), O_RDWR | O_CLOEXEC);
  return -1;
}

/// Notifies systemd of readiness. Otherwise systemd stops the unit, and the boot waits for it.
void notify_ready() {
  const char* name = std::getenv("NOTIFY_SOCKET");
  if (!name) return;
  sockaddr_un to{AF_UNIX, {}};
  const auto size = std::string_view(name).copy(to.sun_path, sizeof to.sun_path);
  if (to.sun_path[0] == '@') to.sun_path[0] = 0;
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  constexpr std::string_view ready = "READY=1";
  ::sendto(fd, ready.data(), ready.size(), 0, reinterpret_cast<const sockaddr*>(&to),
           static_cast<socklen_t>(sizeof to.sun_family + size));
  ::close(fd);
}

void serve_files(int line) {
  ::umask(0);
  sftp::server files;
  sftp::packet_cutter in;
  std::string part(256U << 10, '\0');
  for (ssize_t n = 0; !in.is_broken() && (n = ::read(line, part.data(), part.size())) > 0;) {
    in.add({part.data(), static_cast<std::size_t>(n)});
    while (const auto packet = in.next())
      if (const auto answer = files.answer(*packet); !answer || !storage::write_all(line, *answer))
        return;
    in.forget();
  }
}

void serve(int line) {
  const auto request = instances::vms::next_message(line);
  if (!request) return;
  if (request->what == message_type::files) serve_files(line);
  if (request->what == message_type::command) run_command(line, request->content);
  if (request->what == message_type::state) (void)storage::write_all(line, facts());
  if (request->what == message_type::freeze) freeze_file_systems(line);
  if (request->what == message_type::connect) forward_connection(line, request->content);
  if (request->what == message_type::wake) online_hotplugged_hardware();
  if (request->what == message_type::mount)
    send_message(line, message_type::ended, mount_shares(request->content, true));
  if (request->what == message_type::unmount)
    send_message(line, message_type::ended, unmount_shares(request->content));
}

void open_channel(channels& all, std::uint32_t channel) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return all.send_frame(channels::kind::close, channel);
  if (::fork() == 0) {
    constexpr int line = 3;
    ::dup2(ends[1], line);
    ::fcntl(line, F_SETFD, FD_CLOEXEC);
    ::closefrom(line + 1);
    (void)::signal(SIGCHLD, SIG_DFL);
    serve(line);
    ::_exit(0);
  }
  ::close(ends[1]);
  all.add(channel, ends[0]);
}

/// Returns the listening socket of the guest API, which only root may use; -1 after a failure.
int listen_for_guest_api() {
  const sockaddr_un at{AF_UNIX, "/dev/incus/sock"};
  ::mkdir("/dev/incus", 0755);
  ::unlink(at.sun_path);
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (::bind(fd, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0 &&
      ::chmod(at.sun_path, 0600) == 0 && ::listen(fd, SOMAXCONN) == 0)
    return fd;
  (void)storage::write_all(STDERR_FILENO, "cannot listen at /dev/incus/sock\n");
  ::close(fd);
  return -1;
}

void accept_guest_api_client(channels& all, int listener, std::uint32_t channel) {
  const int client = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC);
  if (client < 0) return;
  all.send_frame(channels::kind::open, channel);
  all.add(channel, client);
}

void greet(channels& all) {
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  all.reset(static_cast<std::uint32_t>(now.tv_sec * 1'000'003 + now.tv_nsec) | 1U);
  all.send_frame(channels::kind::greeting);
}

int run() {
  std::error_code none;
  const auto directory = std::filesystem::read_symlink("/proc/self/exe", none).parent_path();
  ::umask(022);
  write_template_files(directory);
  configure_nics(text_of(directory / instances::vms::nic_settings_name));
  // Mount before the services start that wait for the agent. The host repeats the request, and logs
  // the errors.
  mount_shares(text_of(directory / instances::vms::first_mounts_name), false);
  // Memory that was hot-plugged before a reboot is present at boot, and may still be offline.
  if (::fork() == 0) {
    online_hotplugged_hardware();
    ::_exit(0);
  }
  const int port = open_port();
  if (port < 0) {
    (void)storage::write_all(STDERR_FILENO, "the virtio port to the host is missing or in use\n");
    return 1;
  }
  for (const int number : {SIGCHLD, SIGPIPE}) (void)::signal(number, SIG_IGN);
  channels all(port);
  greet(all);
  std::vector<pollfd> api{{listen_for_guest_api(), POLLIN, 0}};
  notify_ready();
  for (std::uint32_t clients = 0;;) {
    if (api[0].revents != 0)
      accept_guest_api_client(all, api[0].fd, ++clients | channels::from_guest);
    for (const auto& word : all.poll_once(api, -1)) {
      if (word.what == channels::kind::hello) greet(all);
      if (word.what == channels::kind::open) open_channel(all, word.channel);
    }
  }
}

}  // namespace

}  // namespace muster::agent

int main() try { return muster::agent::run(); } catch (const std::exception& e) {
  (void)muster::storage::write_all(STDERR_FILENO, e.what());
  return 1;
}
