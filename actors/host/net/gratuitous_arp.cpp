#include "actors/host/net/gratuitous_arp.hpp"

#include "storage/disk/descriptor.hpp"

#include <arpa/inet.h>
#include <cstring>
#include <linux/if_ether.h>
#include <netpacket/packet.h>
#include <sys/socket.h>

namespace muster::host_net {

status send_gratuitous_arp(const netns& where, const link& on,
                           const std::vector<net::address>& addresses) {
  return where.enter([&]() -> status {
    const storage::descriptor sender(::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    sockaddr_ll to{};
    to.sll_family = AF_PACKET;
    to.sll_protocol = htons(ETH_P_ARP);
    to.sll_ifindex = static_cast<int>(on.index);
    to.sll_halen = ETH_ALEN;
    std::memset(to.sll_addr, 0xff, ETH_ALEN);
    for (const auto& address : addresses) {
      std::array<std::uint8_t, 28> packet{0,        1, 8, 0,
                                          ETH_ALEN, 4, 0, 1};  // Ethernet, IPv4, request
      auto* next = packet.begin() + 8;
      for (const auto& hwaddr : {on.hwaddr.value_or(net::mac_address{}), net::mac_address{}}) {
        next = std::copy(hwaddr.bytes.begin(), hwaddr.bytes.end(), next);
        next = std::copy(address.bytes.end() - 4, address.bytes.end(), next);
      }
      // ENOBUFS and EAGAIN mean that the packet was dropped, which can happen to any packet.
      if (::sendto(sender.fd, packet.data(), packet.size(), MSG_DONTWAIT,
                   reinterpret_cast<const sockaddr*>(&to), sizeof to) < 0 &&
          errno != ENOBUFS && errno != EAGAIN)
        return fail(errc::refused, "Failed to send an ARP packet for " + address.text() + ": " +
                                       std::strerror(errno));
    }
    return ok();
  });
}

}  // namespace muster::host_net
