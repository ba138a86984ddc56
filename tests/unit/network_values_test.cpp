#include "actors/host/instance_devices/nic_filter.hpp"
#include "actors/networks/encryption/wireguard_text.hpp"
#include "actors/networks/zones/zone_text.hpp"
#include "tests/fuzz/network_value_properties.hpp"

#include <boost/test/unit_test.hpp>

#include <bitset>
#include <cstdlib>
#include <random>

using namespace muster;

namespace {

constexpr int iterations = 5000;

/// Generates random network values. The seed is fixed unless the environment variable SEED is set.
struct random_values {
  std::mt19937_64 engine{
      std::strtoull(std::getenv("SEED") ? std::getenv("SEED") : "1", nullptr, 10)};

  unsigned below(std::size_t bound) { return static_cast<unsigned>(engine() % bound); }

  /// Returns a random address. Its bytes are often 0 or 255, to provoke carries and abbreviations.
  net::address address(int family) {
    net::address value{family};
    for (std::size_t i = family == 4 ? 12 : 0; i < value.bytes.size(); ++i)
      value.bytes[i] = static_cast<std::uint8_t>(below(2) == 0 ? below(256) : 255 * below(2));
    return value;
  }
  net::address address() { return address(below(2) == 0 ? 4 : 6); }
  net::prefix prefix() {
    const auto host = address();
    return {host, below(host.bit_count() + 1)};
  }
  net::range range() {
    const auto a = address();
    const auto b = address(a.family);
    return {std::min(a, b), std::max(a, b)};
  }

  std::string valid_text() {
    const std::string texts[]{
        address().text(),
        prefix().text(),
        range().text(),
        range().text() + "," + prefix().text(),
        std::to_string(below(99)) + "," + std::to_string(below(999)) + "-1000",
        "10:66:6a:00:0F:" + std::to_string(10 + below(90)),
        "eth0." + std::to_string(below(4096)),
        std::string(1 + below(64), 'a') + ".example.org."};
    return texts[below(std::size(texts))];
  }

  std::string mutated(std::string text) {
    using namespace std::string_view_literals;
    constexpr auto inserted = "0019afAFxg.:/-,_* \t\n\r\0$`;\"'\\#{}%+[]\xff"sv;
    for (auto edits = below(4); edits > 0; --edits)
      text.replace(below(text.size() + 1), below(2), below(2), inserted[below(inserted.size())]);
    return text;
  }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(network_values, random_values)

BOOST_AUTO_TEST_CASE(randomly_mutated_input_is_either_refused_or_parsed_consistently) {
  for (int iteration = 0; iteration < 10 * iterations; ++iteration) {
    const auto text = mutated(valid_text());
    const auto violated = fuzz::violated_property(text);
    BOOST_REQUIRE_MESSAGE(violated.empty(), violated << ": \"" << text << "\"");
  }
}

BOOST_AUTO_TEST_CASE(formatted_addresses_prefixes_and_ranges_parse_to_the_same_value) {
  for (int iteration = 0; iteration < iterations; ++iteration) {
    const auto one = address();
    const auto subnet = prefix();
    const auto span = range();
    BOOST_REQUIRE_MESSAGE(net::address::parse(one.text()) == one, one.text());
    BOOST_REQUIRE_MESSAGE(net::prefix::parse(subnet.text()) == subnet, subnet.text());
    BOOST_REQUIRE_MESSAGE(net::range::parse(span.text()) == span, span.text());
  }
}

BOOST_AUTO_TEST_CASE(ipv4_arithmetic_equals_that_of_integers) {
  for (int iteration = 0; iteration < iterations; ++iteration) {
    const auto number = static_cast<std::uint32_t>(engine());
    const auto distance = static_cast<std::int32_t>(engine());
    const auto length = below(33);
    const auto mask = static_cast<std::uint32_t>(~std::uint64_t{0} << (32 - length));
    const net::prefix subnet{net::address::v4(number), length};
    const net::range expected{net::address::v4(number & mask), net::address::v4(number | ~mask)};
    BOOST_REQUIRE(subnet.host.plus(distance) ==
                  net::address::v4(number + static_cast<std::uint32_t>(distance)));
    BOOST_REQUIRE(subnet.netmask() == net::address::v4(mask));
    BOOST_REQUIRE(subnet.addresses() == expected);
  }
}

BOOST_AUTO_TEST_CASE(merged_ranges_cover_the_same_values_and_do_not_touch) {
  constexpr unsigned size = 64;
  const auto base = *net::address::parse("fd42::ffe0");
  for (int iteration = 0; iteration < iterations / 10; ++iteration) {
    std::bitset<size> covered;
    std::vector<net::range> ranges;
    std::vector<net::port_range> ports;
    for (auto count = below(8); count > 0; --count) {
      const auto first = below(size - 8);
      const auto last = first + below(8);
      for (auto i = first; i <= last; ++i) covered.set(i);
      ranges.push_back({base.plus(first), base.plus(last)});
      ports.push_back({first, last});
    }
    ranges = net::merged(ranges);
    ports = net::merged(ports);
    BOOST_REQUIRE(ports.size() == (covered & ~(covered << 1)).count());
    BOOST_REQUIRE(ranges.size() == ports.size());
    BOOST_REQUIRE(net::count_of(ports) == covered.count());
    for (const auto port : net::each_of(ports)) BOOST_REQUIRE(covered.test(port));
    for (std::size_t i = 0; i < ports.size(); ++i)
      BOOST_REQUIRE((ranges[i] == net::range{base.plus(ports[i].first), base.plus(ports[i].last)}));
  }
}

BOOST_AUTO_TEST_CASE(unsafe_or_ambiguous_nic_filter_label_is_replaced_by_a_digest) {
  BOOST_TEST(instances::filter_label("", "c1", "eth0", "ab") == "c1.eth0");
  BOOST_TEST(instances::filter_label("web", "c1", "eth0", "ab") == "web_c1.eth0");
  BOOST_TEST(instances::filter_label("", "c1", "a;b", "ab") == "nic/ab");
  BOOST_TEST(instances::filter_label("", "c1", std::string(250, 'x'), "ab") == "nic/ab");
  // The label "b.x_c.e" would be ambiguous: the instance "b" with the device "x_c.e" has it too.
  BOOST_TEST(instances::filter_label("b.x", "c", "e", "ab") == "nic/ab");
}

BOOST_AUTO_TEST_CASE(a_stored_record_with_an_invalid_name_is_left_out_of_its_zone) {
  network_zone zone;
  zone.name = "example.org";
  std::vector<zone_record> records(2);
  const std::string label(61, 'x');
  records[0].name = label + "." + label + "." + label + "." + label;
  records[1].name = "www";
  for (auto& record : records) record.entries = {{"A", "192.0.2.1", 0}};
  const auto body = networks::render_zone_body(*state::parse_zone(zone), {}, records);
  BOOST_TEST(body.text ==
             "example.org. 300 IN NS example.org.\nwww.example.org. 300 IN A 192.0.2.1\n");
  BOOST_TEST(body.problem.find(records[0].name) != std::string::npos);
}

BOOST_AUTO_TEST_CASE(wireguard_configurations_are_compared_peer_by_peer) {
  const auto peer = [](const std::string& key, const std::string& address) {
    return "[Peer]\nPublicKey = " + key + "\nEndpoint = " + address + ":51820\n";
  };
  const std::string port = "[Interface]\nListenPort = 51820\n";
  const auto wanted = port + "PrivateKey = x\n" + peer("a", "10.0.0.1") + peer("b", "10.0.0.2");
  BOOST_TEST(networks::has_same_port_and_peers(
      wanted, port + "PrivateKey = y\n\n" + peer("b", "10.0.0.2") + "\n" + peer("a", "10.0.0.1")));
  BOOST_TEST(!networks::has_same_port_and_peers(
      wanted, port + peer("a", "10.0.0.2") + peer("b", "10.0.0.1")));
  BOOST_TEST(!networks::has_same_port_and_peers(wanted, port + peer("a", "10.0.0.1")));
}

BOOST_AUTO_TEST_SUITE_END()
