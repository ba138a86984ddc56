#include "actors/link/tls/connecting.hpp"

#include "storage/disk/descriptor.hpp"

#include <boost/test/unit_test.hpp>

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

namespace {

/// A TCP listener on the loopback interface. With `is_silent`, its accept queue is full, so the
/// kernel drops new connections.
struct loopback_listener {
  muster::storage::descriptor socket{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  muster::storage::descriptor queued{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  sockaddr_in where{};
  addrinfo address{};

  explicit loopback_listener(bool is_silent) {
    where.sin_family = AF_INET;
    where.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.ai_family = AF_INET;
    address.ai_addr = reinterpret_cast<sockaddr*>(&where);
    address.ai_addrlen = sizeof where;
    BOOST_REQUIRE(::bind(socket.fd, address.ai_addr, address.ai_addrlen) == 0);
    BOOST_REQUIRE(::getsockname(socket.fd, address.ai_addr, &address.ai_addrlen) == 0);
    BOOST_REQUIRE(::listen(socket.fd, 0) == 0);
    if (is_silent) BOOST_REQUIRE(::connect(queued.fd, address.ai_addr, address.ai_addrlen) == 0);
  }
};

auto deadline_in_ms(int ms) {
  return std::chrono::steady_clock::now() + std::chrono::milliseconds(ms);
}

}  // namespace

BOOST_AUTO_TEST_CASE(second_address_is_tried_when_the_first_does_not_answer) {
  const loopback_listener silent(true);
  const loopback_listener answering(false);
  const auto fd = muster::tls::connect_to_first({&silent.address, &answering.address}, "n3:8443",
                                                deadline_in_ms(3000));
  BOOST_REQUIRE(fd.ok());
  const muster::storage::descriptor connected(*fd);
  sockaddr_in peer{};
  socklen_t size = sizeof peer;
  BOOST_REQUIRE(::getpeername(connected.fd, reinterpret_cast<sockaddr*>(&peer), &size) == 0);
  BOOST_TEST(peer.sin_port == answering.where.sin_port);
}

BOOST_AUTO_TEST_CASE(address_that_does_not_answer_is_reported_as_timed_out) {
  const loopback_listener silent(true);
  const auto fd = muster::tls::connect_to_first({&silent.address}, "n3:8443", deadline_in_ms(100));
  BOOST_REQUIRE(!fd.ok());
  BOOST_TEST(fd.error().detail == "cannot connect to n3:8443: timed out at 127.0.0.1");
}
