#include "actors/host/qemu/qmp.hpp"

#include "schemas/json/json_writer.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/threads/waits.hpp"

#include <cstring>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

constexpr int answer_within_ms = 30'000;
constexpr std::size_t answer_bytes_max = 1U << 20;

bool send_with_descriptor(int line, std::string text, int fd) {
  iovec bytes{text.data(), text.size()};
  alignas(cmsghdr) char beside[CMSG_SPACE(sizeof fd)]{};
  msghdr message{nullptr, 0, &bytes, 1, fd < 0 ? nullptr : beside, fd < 0 ? 0 : sizeof beside, 0};
  if (auto* head = CMSG_FIRSTHDR(&message)) {
    head->cmsg_level = SOL_SOCKET;
    head->cmsg_type = SCM_RIGHTS;
    head->cmsg_len = CMSG_LEN(sizeof fd);
    std::memcpy(CMSG_DATA(head), &fd, sizeof fd);
  }
  return ::sendmsg(line, &message, MSG_NOSIGNAL) == static_cast<ssize_t>(text.size());
}

}  // namespace

argument::argument(const char* called, const std::string& text) : name(called) {
  json = json_writer().value(text).take();
}

argument argument::raw(const char* called, std::string json) {
  argument one(called, false);
  one.json = std::move(json);
  return one;
}

argument argument::object(const char* called, const arguments& fields) {
  json_writer w;
  w.begin_object();
  for (const auto& one : fields) w.key(one.name).raw(one.json);
  return raw(called, w.end_object().take());
}

argument argument::list(const char* called, const arguments& items) {
  json_writer w;
  w.begin_array();
  for (const auto& one : items) w.raw(one.json);
  return raw(called, w.end_array().take());
}

arguments file_node(const std::string& node, int fd, std::uint64_t set, const std::string& cache,
                    const std::string& io_engine) {
  struct stat about{};
  return {
      {"driver", ::fstat(fd, &about) == 0 && S_ISBLK(about.st_mode) ? "host_device" : "file"},
      {"node-name", node},
      {"filename", "/dev/fdset/" + std::to_string(set)},
      {"read-only", (::fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY},
      {"discard", "unmap"},
      {"aio", io_engine},
      {"drop-cache", false},
      argument::object("cache", {{"direct", cache == "none"}, {"no-flush", cache == "unsafe"}})};
}

std::vector<json_object> list_of(const result<json_object>& answer) {
  return answer ? answer->objects("return").value_or(std::vector<json_object>{})
                : std::vector<json_object>{};
}

qmp::qmp(std::string of, const char* socket) : directory_(std::move(of)) {
  if (const auto fd = connect_to_unix_socket(directory_, socket)) line_.fd = *fd;
}

/// Returns the failure for a QEMU that has exited, with the end of its log.
failure qmp::connection_lost() const {
  constexpr std::size_t words_max = 600;
  auto log = storage::read_file(directory_ + "/qemu.log");
  auto last = log ? log->substr(log->size() - std::min(log->size(), words_max)) : "";
  while (last.ends_with('\n')) last.pop_back();
  return fail(errc::unavailable, "QEMU has exited" + (last.empty() ? "" : ": " + last));
}

/// Returns the next reply, skipping QEMU's greeting and events.
result<json_object> qmp::next_answer() {
  for (;;) {
    if (const auto end = received_.find('\n'); end != std::string::npos) {
      auto said = json_object::parse(std::string_view(received_).substr(0, end));
      received_.erase(0, end + 1);
      if (said && (said->has("return") || said->has("error"))) return said;
      continue;
    }
    pollfd ready{line_.fd, POLLIN, 0};
    char part[4096];
    const bool has_more =
        received_.size() < answer_bytes_max && ::poll(&ready, 1, answer_within_ms) != 0;
    const auto n = has_more ? ::recv(line_.fd, part, sizeof part, MSG_DONTWAIT) : 0;
    if (n > 0) received_.append(part, static_cast<std::size_t>(n));
    if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR))) continue;
    ::close(std::exchange(line_.fd, -1));  // a late reply would be mistaken for the next one
    return has_more ? connection_lost() : fail(errc::unavailable, "QEMU does not respond");
  }
}

result<json_object> qmp::query(const char* command, const arguments& with, int fd) {
  return query_json(
      argument::object("", {{"execute", command}, argument::object("arguments", with)}).json, fd);
}

result<json_object> qmp::query_json(const std::string& request, int fd) {
  if (!std::exchange(has_begun_, true)) MUSTER_TRY(query("qmp_capabilities"));
  if (!send_with_descriptor(line_.fd, request + "\n", fd)) return connection_lost();
  auto answer = next_answer();
  if (!answer || !answer->has("error")) return answer;
  return fail(errc::refused, "QEMU: " + answer->object("error").text("desc"));
}

status qmp::execute(const char* command, const arguments& with, int fd) {
  const auto answer = query(command, with, fd);
  return answer ? ok() : status(answer.error());
}

result<std::string> qmp::query_status(const char* command) {
  const auto answer = query(command);
  MUSTER_TRY(answer);
  return answer->object("return").text("status");
}

status qmp::add_file(const std::string& node, int fd, const std::string& cache,
                     const std::string& io_engine) {
  const auto added = query("add-fd", {}, fd);
  MUSTER_TRY(added);
  const auto set = static_cast<std::uint64_t>(added->object("return").number("fdset-id"));
  auto made = execute("blockdev-add", file_node(node, fd, set, cache, io_engine));
  ignore_error(execute("remove-fd", {{"fdset-id", set}}), "the block node has its own descriptor");
  return made;
}

status wait_until(const std::function<result<bool>()>& is_so, std::chrono::seconds within,
                  const std::string& otherwise) {
  using namespace std::chrono_literals;
  const auto began = std::chrono::steady_clock::now();
  for (;;) {
    const auto now = is_so();
    if (!now || *now) return now ? ok() : status(now.error());
    const auto waited = std::chrono::steady_clock::now() - began;
    if (waited > within) return fail(errc::timed_out, otherwise);
    storage::pause(waited < 100ms ? 2ms : 10ms, "QEMU");
  }
}

}  // namespace muster::instances::vms
