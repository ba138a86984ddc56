#include "actors/link/tls/tls_identity.hpp"
#include "tests/actors/tls_pair.hpp"

#include <boost/test/unit_test.hpp>

#include <future>
#include <random>

using namespace muster::tls;

namespace {

/// Two ends of a TLS connection in bulk mode, with a send buffer that is smaller than a batch.
struct bulk_connection {
  pem_pair own = make_certificate("n1");
  std::promise<std::shared_ptr<stream>> accepted;
  muster::tests::tls_listener listener{own,
                                       [this](auto one) { accepted.set_value(std::move(one)); }};
  std::shared_ptr<stream> writer;
  std::shared_ptr<stream> reader;

  bulk_connection() {
    dial_options how;
    how.host_port = listener.address();
    how.deadline = clock::now() + std::chrono::minutes(1);
    auto dialed = dial(how);
    BOOST_REQUIRE(dialed.ok());
    writer = *dialed;
    reader = accepted.get_future().get();
    const int buffer_bytes = 50'000;
    ::setsockopt(writer->fd(), SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof buffer_bytes);
    writer->expect_bulk_data();
    reader->expect_bulk_data();
    reader->require_close_notify();
  }

  /// Appends what one read returns. Returns false at the end of the stream.
  bool read_some(std::string& to) const {
    char part[9000];
    std::size_t taken = 0;
    const auto got = reader->try_read(part, sizeof part, taken);
    to.append(part, taken);
    return got != io::closed;
  }
};

std::string random_bytes(std::size_t count) {
  std::mt19937 random(count);
  std::string bytes(count, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random());
  return bytes;
}

}  // namespace

BOOST_FIXTURE_TEST_SUITE(record_batches, bulk_connection)

BOOST_AUTO_TEST_CASE(writes_of_mixed_sizes_arrive_in_order_when_the_socket_is_full) {
  constexpr auto record = record_batch::record_bytes;
  constexpr auto batch = record_batch::bytes_max;
  constexpr std::size_t sizes[]{1, record, record + 1, 100, batch - 1, batch, batch + 1, 3 * batch};
  const auto sent = random_bytes(20'000'000);
  std::string received;
  std::size_t blocked_writes = 0;
  for (std::size_t at = 0, turn = 0, size = 1; at < sent.size(); ++turn) {
    std::size_t given = 0;
    const auto got = writer->try_write(&sent[at], std::min(size, sent.size() - at), given);
    BOOST_REQUIRE(got != io::closed);
    at += given;
    // As in a growing queue, a blocked write is repeated with more bytes behind it.
    size = got == io::done ? sizes[turn % std::size(sizes)] : size + 1000;
    if (got != io::done) blocked_writes += read_some(received) ? 1 : 0;
  }
  while (!writer->try_end_writing()) read_some(received);
  while (read_some(received)) {
  }
  BOOST_TEST(blocked_writes > 0U);
  BOOST_TEST((received == sent));
  BOOST_TEST(!reader->is_broken());
}

BOOST_AUTO_TEST_CASE(an_end_inside_a_batch_is_a_broken_stream) {
  const auto sent = random_bytes(record_batch::bytes_max);
  for (std::size_t given = 0; writer->try_write(sent.data(), sent.size(), given) == io::done;) {
  }
  writer->end_writing();
  for (std::string received; read_some(received);) {
  }
  BOOST_TEST(reader->is_broken());
}

BOOST_AUTO_TEST_SUITE_END()
