#include "tools/box/qemu/qga_client.hpp"

#include "storage/instances/vm_files.hpp"

#include <poll.h>
#include <random>
#include <sys/socket.h>

namespace muster::instances::vms {

namespace {

/// The agent returns up to 16 MiB of each output stream, in base64.
constexpr std::size_t qga_reply_bytes_max = 48U << 20;
/// A byte that JSON never contains. It resets the agent's parser, and precedes the reply to
/// guest-sync-delimited.
constexpr char qga_delimiter = '\xff';

}  // namespace

qga_client::qga_client(const std::string& run) {
  if (const auto fd = connect_to_unix_socket(run, "qga")) socket_.fd = *fd;
}

result<std::string> qga_client::read_until(char delimiter, deadline end) {
  for (std::size_t searched = 0;;) {
    if (const auto at = received_.find(delimiter, searched); at != std::string::npos) {
      auto text = received_.substr(0, at);
      received_.erase(0, at + 1);
      return text;
    }
    searched = received_.size();
    if (searched > qga_reply_bytes_max)
      return fail(errc::too_large, "the reply of qemu-guest-agent exceeds 48 MiB");
    const auto left_ms = (end - std::chrono::steady_clock::now()) / std::chrono::milliseconds(1);
    pollfd ready{socket_.fd, POLLIN, 0};
    if (left_ms <= 0 || ::poll(&ready, 1, static_cast<int>(left_ms)) == 0)
      return fail(errc::timed_out, "qemu-guest-agent does not answer");
    char part[64 << 10];
    const auto n = ::read(socket_.fd, part, sizeof part);
    if (n <= 0) return fail(errc::unavailable, "the VM was stopped or moved");
    received_.append(part, static_cast<std::size_t>(n));
  }
}

status qga_client::send(const std::string& prefix, const char* command,
                        const arguments& with) const {
  const auto text =
      prefix +
      argument::object("", {{"execute", command}, argument::object("arguments", with)}).json + "\n";
  for (std::string_view left = text; !left.empty();) {
    const auto n = ::send(socket_.fd, left.data(), left.size(), MSG_NOSIGNAL);
    if (n <= 0) return fail(errc::timed_out, "qemu-guest-agent does not accept requests");
    left.remove_prefix(static_cast<std::size_t>(n));
  }
  return ok();
}

/// Skips the replies that an earlier client has not read.
status qga_client::synchronize(deadline end) {
  const std::uint32_t id = std::random_device()();
  MUSTER_TRY(send({qga_delimiter}, "guest-sync-delimited", {{"id", std::uint64_t{id}}}));
  for (;;) {
    MUSTER_TRY(read_until(qga_delimiter, end));
    const auto text = read_until('\n', end);
    MUSTER_TRY(text);
    if (const auto reply = json_object::parse(*text); reply && reply->number("return", -1) == id)
      return ok();
  }
}

result<json_object> qga_client::query(const char* command, const arguments& with,
                                      std::chrono::seconds timeout) {
  const auto end = std::chrono::steady_clock::now() + timeout;
  if (!is_synchronized_) MUSTER_TRY(synchronize(end));
  const auto sent = send({}, command, with);
  const auto text = sent ? read_until('\n', end) : sent.error();
  auto reply = text ? json_object::parse(*text, qga_reply_bytes_max) : text.error();
  is_synchronized_ = reply.ok();
  if (!reply || !reply->has("error")) return reply;
  constexpr std::size_t message_bytes_max = 300;
  return fail(errc::refused, "qemu-guest-agent: " +
                                 reply->object("error").text("desc").substr(0, message_bytes_max));
}

}  // namespace muster::instances::vms
