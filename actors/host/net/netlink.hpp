#pragma once
#include "actors/host/net/netns.hpp"
#include "schemas/net/address.hpp"

#include <cstring>
#include <vector>

struct mnl_socket;

/// Wraps libmnl for netlink requests and their attributes. Only the files of this directory use it.
namespace muster::host_net {

/// A sequence of netlink attributes. It refers to the received message, and must not outlive it.
class attributes {
public:
  explicit attributes(std::string_view payload);
  /// Returns the payload of the first attribute of the type; empty if there is none.
  [[nodiscard]] std::string_view bytes(unsigned type) const;
  [[nodiscard]] attributes nested(unsigned type) const { return attributes(bytes(type)); }
  [[nodiscard]] std::string text(unsigned type) const;
  /// Returns an integer of 1, 2 or 4 bytes in host byte order; 0 if the attribute is missing.
  [[nodiscard]] std::uint32_t number(unsigned type) const;
  /// Returns an integer of up to 8 bytes in network byte order; 0 if the attribute is missing.
  [[nodiscard]] std::uint64_t big_endian(unsigned type) const;
  [[nodiscard]] std::optional<net::address> address(unsigned type) const;
  [[nodiscard]] std::optional<net::mac_address> mac(unsigned type) const;
  [[nodiscard]] const auto& all() const { return all_; }

private:
  std::vector<std::pair<unsigned, std::string_view>> all_;
};

/// A netlink request: its type and flags, the fixed header of its family, and its attributes.
struct netlink_request {
  template <class Header>
  netlink_request(unsigned message_type, unsigned message_flags, const Header& header)
      : type(message_type),
        flags(message_flags),
        header_size(sizeof header),
        payload(reinterpret_cast<const char*>(&header), sizeof header) {}
  void add(unsigned attribute, std::string_view value);
  void add_text(unsigned attribute, const std::string& value) { add(attribute, value + '\0'); }

  unsigned type;
  unsigned flags;
  std::size_t header_size;
  std::string payload;
};

/// One message of a netlink reply.
struct netlink_reply {
  std::string_view header_bytes;
  attributes values;
  template <class Header>
  [[nodiscard]] Header header() const {
    Header fixed{};
    std::memcpy(&fixed, header_bytes.data(), std::min(sizeof fixed, header_bytes.size()));
    return fixed;
  }
};

class netlink_socket {
public:
  using reader = std::function<void(const netlink_reply&)>;
  /// Opens a netlink socket in the namespace. A failure to open it is reported by `request_reply`.
  /// @param bus the netlink protocol, such as NETLINK_ROUTE
  netlink_socket(const netns& where, int bus);
  netlink_socket(const netlink_socket&) = delete;
  netlink_socket& operator=(const netlink_socket&) = delete;
  ~netlink_socket();

  /// Sends the request and passes each message of the reply to `read`. After a failure other than
  /// errc::not_found, the socket must not be used again.
  /// @errors errc::not_found; errc::changed if the kernel's table changed during a dump
  status request_reply(const netlink_request& request, const reader& read = {});

private:
  mnl_socket* socket_ = nullptr;
  status opened_ = ok();
  unsigned sequence_ = 0;
};

/// Dumps a kernel table, and starts again if the table changes meanwhile.
/// @param convert returns a Row, or nothing for a message that is of no interest
template <class Row, class Convert>
result<std::vector<Row>> dump(const netns& where, int bus, const netlink_request& request,
                              const Convert& convert) {
  constexpr int attempts_max = 8;
  for (int attempt = 1;; ++attempt) {
    std::vector<Row> rows;
    const auto done =
        netlink_socket(where, bus).request_reply(request, [&](const netlink_reply& reply) {
          if (std::optional<Row> row = convert(reply)) rows.push_back(*std::move(row));
        });
    if (done) return rows;
    if (done.error().code != errc::changed || attempt == attempts_max) return done.error();
  }
}

}  // namespace muster::host_net
