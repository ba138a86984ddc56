#include "actors/host/qemu/agent_messages.hpp"

#include <cerrno>
#include <cstring>
#include <sys/socket.h>

namespace muster::instances::vms {

namespace {

constexpr std::uint32_t message_bytes_max = 4U << 20;

bool receive_all(int line, char* to, std::size_t size) {
  while (size != 0) {
    const auto n = ::recv(line, to, size, 0);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return false;
    to += n;
    size -= static_cast<std::size_t>(n);
  }
  return true;
}

}  // namespace

bool send_message(int line, message_type what, std::string_view content) {
  const auto size = static_cast<std::uint32_t>(content.size());
  std::string all(1, static_cast<char>(what));
  all.append(reinterpret_cast<const char*>(&size), sizeof size).append(content);
  for (std::string_view left = all; !left.empty();) {
    const auto n = ::send(line, left.data(), left.size(), MSG_NOSIGNAL);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return false;
    left.remove_prefix(static_cast<std::size_t>(n));
  }
  return true;
}

std::optional<message> next_message(int line) {
  std::uint32_t size = 0;
  char head[1 + sizeof size];
  if (!receive_all(line, head, sizeof head)) return std::nullopt;
  std::memcpy(&size, head + 1, sizeof size);
  if (size > message_bytes_max) return std::nullopt;
  message one{static_cast<message_type>(head[0]), std::string(size, '\0')};
  if (!receive_all(line, one.content.data(), size)) return std::nullopt;
  return one;
}

std::string encode_strings(const std::vector<std::string>& words) {
  std::string all;
  for (const auto& word : words) all.append(word).push_back('\0');
  return all;
}

std::vector<std::string> decode_strings(std::string_view content) {
  std::vector<std::string> all;
  for (std::size_t end = 0; (end = content.find('\0')) != std::string_view::npos;) {
    all.emplace_back(content.substr(0, end));
    content.remove_prefix(end + 1);
  }
  return all;
}

}  // namespace muster::instances::vms
