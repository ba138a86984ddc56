#include "actors/host/qemu/agent_calls.hpp"

#include "schemas/basic/quotes.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/threads/tasks.hpp"

#include <chrono>
#include <csignal>
#include <poll.h>
#include <sys/socket.h>

namespace muster::instances::vms {

namespace {

/// Sets the socket's send and receive timeouts.
/// @param seconds 0: no timeout
void set_socket_timeout(int line, int seconds) {
  const timeval timeout{seconds, 0};
  for (const int which : {SO_RCVTIMEO, SO_SNDTIMEO})
    ::setsockopt(line, SOL_SOCKET, which, &timeout, sizeof timeout);
}

result<int> connect_to_agent(const container& c, message_type what) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto reached = connect_to_unix_socket(directory + run_name, "agent");
  storage::descriptor line(reached ? *reached : -1);
  set_socket_timeout(line.fd, 5);
  char first = 0;
  if (::read(line.fd, &first, 1) != 1)
    return fail(errc::unavailable, "VM agent isn't currently running");
  if (first == qemu_agent_is_there && what == message_type::files)
    return fail(errc::bad_request,
                "File transfers need muster-agent, and the guest runs only qemu-guest-agent");
  set_socket_timeout(line.fd, 0);
  return std::exchange(line.fd, -1);
}

}  // namespace

result<int> call_agent(const container& c, message_type what, std::string_view content) {
  auto line = connect_to_agent(c, what);
  if (line) send_message(*line, what, content);  // a failed send is detected by the next read
  return line;
}

status check_agent(const container& c, int within_s) {
  const auto called = call_agent(c, message_type::ping);
  MUSTER_TRY(called);
  const storage::descriptor line(*called);
  if (pollfd answered{line.fd, POLLIN, 0}; ::poll(&answered, 1, within_s * 1000) != 0) return ok();
  return fail(errc::timed_out, "The VM agent of " + in_quotes(c.host_name) +
                                   " did not answer within " + std::to_string(within_s) +
                                   " s: restart the agent from the console, or restart the VM");
}

std::string query_agent(const container& c, message_type what, int within_s) {
  const auto called = call_agent(c, what);
  if (!called) return {};
  const storage::descriptor line(*called);
  std::string all;  // one deadline for the whole answer, however slowly it arrives
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(within_s);
  set_socket_timeout(line.fd, within_s);
  char part[4096];
  constexpr std::size_t bytes_max = 256U << 10;
  for (ssize_t n = 0; (n = ::read(line.fd, part, sizeof part)) != 0;) {
    if (n < 0 || all.size() > bytes_max || std::chrono::steady_clock::now() > end) return {};
    all.append(part, static_cast<std::size_t>(n));
  }
  return all;
}

result<int> freeze_guest(const container& c) {
  constexpr int frozen_within_s = 20;
  const auto called = call_agent(c, message_type::freeze);
  MUSTER_TRY(called);
  storage::descriptor line(*called);
  set_socket_timeout(line.fd, frozen_within_s);
  char frozen = 0;
  const auto received = ::read(line.fd, &frozen, 1);
  if (received == 1) return std::exchange(line.fd, -1);
  if (received == 0)
    return fail(errc::timed_out,
                "the VM agent failed to freeze the file systems: see incus info --show-log");
  return fail(errc::timed_out, "the VM agent did not freeze the file systems within " +
                                   std::to_string(frozen_within_s) + " s");
}

status check_still_frozen(int line) {
  if (pollfd ended{line, POLLIN, 0}; ::poll(&ended, 1, 0) == 0) return ok();
  return fail(errc::timed_out, "the VM agent ended the freeze before the copy was complete");
}

result<int> connect_in_guest(const container& c, const std::string& address, std::uint16_t port) {
  const auto called =
      call_agent(c, message_type::connect, encode_strings({address, std::to_string(port)}));
  MUSTER_TRY(called);
  storage::descriptor line(*called);
  // One deadline covers the whole answer, however slowly the guest sends it.
  auto reader =
      storage::start_task("reply of a VM agent", [fd = line.fd] { return next_message(fd); });
  if (!reader.wait_for(std::chrono::seconds(8))) ::shutdown(line.fd, SHUT_RDWR);
  auto answer = reader.get();
  if (!answer)
    return fail(
        errc::unavailable,
        "the VM is paused, or its agent does not forward ports: restart the VM with muster-agent");
  if (answer->content.empty()) return std::exchange(line.fd, -1);
  std::erase_if(answer->content, [](char letter) { return letter < ' ' || letter > '~'; });
  return fail(errc::refused, answer->content.substr(0, 100));
}

}  // namespace muster::instances::vms
