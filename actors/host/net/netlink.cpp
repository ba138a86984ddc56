#include "actors/host/net/netlink.hpp"

#include <algorithm>
#include <cerrno>
#include <libmnl/libmnl.h>
#include <memory>
#include <span>
#include <sys/socket.h>

namespace muster::host_net {

namespace {

constexpr std::size_t receive_buffer_bytes = 64 << 10;
constexpr timeval reply_timeout{5, 0};

constexpr std::size_t aligned(std::size_t size) { return (size + 3) & ~std::size_t{3}; }

failure netlink_failure(int code) {
  const auto kind = code == ENOENT || code == ENODEV ? errc::not_found
                    : code == EINTR                  ? errc::changed
                                                     : errc::refused;
  return fail(kind, std::string("A netlink request failed: ") + std::strerror(code));
}

struct reply_context {
  std::size_t header_size;
  const netlink_socket::reader& read;
};

int on_netlink_message(const nlmsghdr* message, void* data) {
  const auto& context = *static_cast<const reply_context*>(data);
  const std::string_view payload(static_cast<const char*>(mnl_nlmsg_get_payload(message)),
                                 mnl_nlmsg_get_payload_len(message));
  const auto fixed = std::min(aligned(context.header_size), payload.size());
  if (context.read) context.read({payload.substr(0, fixed), attributes(payload.substr(fixed))});
  return MNL_CB_OK;
}

}  // namespace

attributes::attributes(std::string_view payload) {
  if (payload.empty()) return;
  const auto* end = payload.data() + payload.size();
  for (const auto* one = reinterpret_cast<const nlattr*>(payload.data());
       mnl_attr_ok(one, static_cast<int>(end - reinterpret_cast<const char*>(one)));
       one = mnl_attr_next(one))
    all_.emplace_back(mnl_attr_get_type(one),
                      std::string_view(static_cast<const char*>(mnl_attr_get_payload(one)),
                                       mnl_attr_get_payload_len(one)));
}

std::string_view attributes::bytes(unsigned type) const {
  for (const auto& [found, value] : all_)
    if (found == type) return value;
  return {};
}

std::string attributes::text(unsigned type) const {
  const auto value = bytes(type);
  return std::string(value.substr(0, value.find('\0')));
}

std::uint32_t attributes::number(unsigned type) const {
  const auto value = bytes(type);
  const auto read = [&](auto number) -> std::uint32_t {
    std::memcpy(&number, value.data(), sizeof number);
    return number;
  };
  if (value.size() == 1) return read(std::uint8_t{});
  if (value.size() == 2) return read(std::uint16_t{});
  return value.size() == 4 ? read(std::uint32_t{}) : 0;
}

std::uint64_t attributes::big_endian(unsigned type) const {
  std::uint64_t number = 0;
  for (const char byte : bytes(type)) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

std::optional<net::address> attributes::address(unsigned type) const {
  const auto value = bytes(type);
  if (value.size() != 4 && value.size() != 16) return std::nullopt;
  net::address read{value.size() == 4 ? 4 : 6};
  std::memcpy(read.bytes.data() + read.bytes.size() - value.size(), value.data(), value.size());
  return read;
}

std::optional<net::mac_address> attributes::mac(unsigned type) const {
  const auto value = bytes(type);
  net::mac_address read;
  if (value.size() != read.bytes.size()) return std::nullopt;
  std::memcpy(read.bytes.data(), value.data(), value.size());
  return read;
}

void netlink_request::add(unsigned attribute, std::string_view value) {
  const nlattr head{static_cast<std::uint16_t>(sizeof(nlattr) + value.size()),
                    static_cast<std::uint16_t>(attribute)};
  payload.resize(aligned(payload.size()));
  payload.append(reinterpret_cast<const char*>(&head), sizeof head).append(value);
  payload.resize(aligned(payload.size()));
}

netlink_socket::netlink_socket(const netns& where, int bus) {
  opened_ = where.enter([&]() -> status {
    socket_ = mnl_socket_open2(bus, SOCK_CLOEXEC);
    if (!socket_ || mnl_socket_bind(socket_, 0, MNL_SOCKET_AUTOPID) != 0)
      return netlink_failure(errno);
    ::setsockopt(mnl_socket_get_fd(socket_), SOL_SOCKET, SO_RCVTIMEO, &reply_timeout,
                 sizeof reply_timeout);
    return ok();
  });
}

netlink_socket::~netlink_socket() {
  if (socket_) mnl_socket_close(socket_);
}

status netlink_socket::request_reply(const netlink_request& request, const reader& read) {
  MUSTER_TRY(opened_);
  const bool is_dump = (request.flags & NLM_F_DUMP) == NLM_F_DUMP;
  const nlmsghdr head{
      static_cast<std::uint32_t>(sizeof(nlmsghdr) + request.payload.size()),
      static_cast<std::uint16_t>(request.type),
      static_cast<std::uint16_t>(request.flags | NLM_F_REQUEST | (is_dump ? 0U : NLM_F_ACK)),
      ++sequence_, 0};
  const auto message =
      std::string(reinterpret_cast<const char*>(&head), sizeof head) + request.payload;
  if (mnl_socket_sendto(socket_, message.data(), message.size()) < 0) return netlink_failure(errno);
  const auto memory = std::make_unique_for_overwrite<char[]>(receive_buffer_bytes);
  const std::span buffer(memory.get(), receive_buffer_bytes);
  reply_context context{request.header_size, read};
  for (int state = MNL_CB_OK; state != MNL_CB_STOP;) {
    const auto size = mnl_socket_recvfrom(socket_, buffer.data(), buffer.size());
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return netlink_failure(errno);
    state = mnl_cb_run(buffer.data(), static_cast<std::size_t>(size), sequence_,
                       mnl_socket_get_portid(socket_), on_netlink_message, &context);
    if (state == MNL_CB_ERROR) return netlink_failure(errno);
  }
  return ok();
}

}  // namespace muster::host_net
