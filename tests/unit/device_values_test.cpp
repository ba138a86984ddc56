#include "actors/host/instance_devices/device_changes.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "schemas/box/device_text.hpp"
#include "schemas/box/nic_text.hpp"
#include "schemas/box/requests.hpp"
#include "storage/instances/device_record.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <fstream>
#include <unistd.h>

namespace muster::instances::device_values_test {

net::address ip(const char* text) { return net::address::parse(text).value(); }
net::prefix subnet(const char* text) { return net::prefix::parse(text).value(); }

struct scratch_directory {
  std::string path =
      std::filesystem::temp_directory_path() / ("muster-values-" + std::to_string(::getpid()));
  scratch_directory() { std::filesystem::create_directories(path); }
  ~scratch_directory() { std::filesystem::remove_all(path); }
};

/// Returns a NIC in which each field has a value of its own.
nic full_nic() {
  nic n{"lan",
        "eth0",
        nic_type::routed,
        "up.0.7",
        "00:16:3E:00:00:01",
        "veth1",
        1400,
        0,
        {1000, 30, 2000},
        {8'000'000'000, 40, 9'000'000'000},
        "a rule\n",
        "label"};
  n.ipv4 = {ip("10.0.0.2"), ip("10.0.0.3")};
  n.ipv6 = {ip("fd00::a")};
  n.gate = net::mac_address::parse("02:00:00:00:00:ab");
  n.routes = {subnet("10.1.0.5/32"), subnet("fd01::/64")};
  n.vlan = nic_vlan{"up.0", 7};
  n.own = subnet("10.0.0.2/24");
  n.gateway = ip("10.0.0.1");
  n.bridge_mtu = 9000;
  n.mode = nic_mode::private_macvlan;
  n.host_addresses = {ip("169.254.0.9"), ip("fe80::b")};
  n.without_gateway = {false, true};
  n.ipv4_tables = {{254, 100}, "red"};
  n.ipv6_tables = {{}, "red"};
  n.unprobed = {true, true};
  n.tagged_vlans = {{5, 5}, {10, 20}};
  n.priority = 3;
  n.qdisc = "fq";
  n.qdisc_attachment = "root";
  n.own6 = {false, std::nullopt};
  n.gateway6 = {false, ip("fd00::1")};
  n.ipvlan_addresses = {subnet("10.2.0.2/24")};
  return n;
}

container full_container() {
  container c;
  c.nics = {full_nic()};
  c.disks = {{"tty", "", "/dev/a", "/dev/b"}};
  c.disks[0].node = device_node{true, 8, std::nullopt, 0660, 1000, 5};
  c.disks[0].propagation = {propagation_kind::slave, true};
  c.proxies = {{"web", "unix:/a", "unix:/b", true, 0, std::nullopt, 0600, 7, 8, true, false}};
  return c;
}

BOOST_AUTO_TEST_CASE(typed_devices_survive_the_request_to_muster_box) {
  box::start request{full_container()};
  auto& sent = request.target;
  sent.nics.emplace_back().invalid_value = "x";
  sent.if_container()->bounds = {{"/a", {1, 2}, {3, 4}}};
  const auto decoded = box::decode(box::encode(request));
  BOOST_REQUIRE(decoded.ok());
  const auto& got = std::get<box::start>(*decoded).target;
  BOOST_TEST((got.nics == sent.nics));
  BOOST_TEST((got.disks == sent.disks));
  BOOST_TEST((got.proxies == sent.proxies));
  const auto& bound = got.if_container()->bounds.at(0);
  BOOST_TEST((bound.read == disk_rate{1, 2} && bound.write == disk_rate{3, 4}));
}

BOOST_AUTO_TEST_CASE(a_nic_is_stored_in_the_text_forms_of_earlier_releases) {
  const nic_text::record texts{"lan",
                               "eth0",
                               "routed",
                               "up.0.7",
                               "00:16:3E:00:00:01",
                               "veth1",
                               "1400",
                               "0",
                               "1000",
                               "8000000000",
                               "a rule\n",
                               "label",
                               "10.0.0.2,10.0.0.3",
                               "fd00::a",
                               "02:00:00:00:00:ab",
                               "10.1.0.5/32,fd01::/64",
                               "up.0.7",
                               "10.0.0.2/24",
                               "10.0.0.1",
                               "9000",
                               "private",
                               "169.254.0.9,fe80::b",
                               "6",
                               "254,100,vrf:red",
                               "vrf:red",
                               "4,6",
                               "5,10-20",
                               "3",
                               "fq",
                               "root",
                               "none",
                               "fd00::1",
                               "10.2.0.2/24",
                               "30",
                               "2000",
                               "40",
                               "9000000000"};
  BOOST_TEST(nic_text::to_record(full_nic()) == texts, boost::test_tools::per_element());
  BOOST_TEST((nic_text::from_record(texts) == full_nic()));
  BOOST_TEST((nic_text::to_record({}) == nic_text::record{}));
  BOOST_TEST((nic_text::from_record({}) == nic{}));
}

BOOST_AUTO_TEST_CASE(a_record_with_the_users_spelling_shows_no_change) {
  std::string file;
  const auto put = [&](std::initializer_list<std::string_view> words) {
    for (const auto word : words) (file += {static_cast<char>(word.size()), 0, 0, 0}) += word;
  };
  put({"nic", "lan", "eth0", "routed", "up.0.7", "00:16:3E:00:00:01", "veth1", "1400", "0", "1000",
       "8000000000"});
  unsigned index = 0;
  for (const char* text : {"a rule\n",
                           "label",
                           "10.0.0.2, 10.0.0.3",
                           "FD00:0::A",
                           "02:00:00:00:00:AB",
                           "10.1.0.5,fd01:0::/64",
                           "up.0.7",
                           "10.0.0.2/024",
                           "10.0.0.01",
                           "9000",
                           "private",
                           "169.254.0.9,FE80::B",
                           "6",
                           "254, 0100,vrf:red",
                           "vrf:red",
                           "4,6",
                           "5,10-20",
                           "3",
                           "fq",
                           "root",
                           "none",
                           "fd00::01",
                           "10.2.0.2/24",
                           "30",
                           "2000",
                           "40",
                           "9000000000"})
    put({"of nic", std::to_string(index++), text});
  put({"disk", "tty", "", "/dev/a", "/dev/b", "", "b 8 -1 660 1000 05", "", "", "", "yes"});
  put({"propagation", "", "rslave"});
  put({"proxy", "web", "unix:/a", "unix:/b", "container", "0", "", "600", "7", "08", "true", ""});
  const scratch_directory directory;
  const auto path = directory.path + "/devices";
  std::ofstream(path) << file;
  for (int pass = 0; pass < 2; ++pass) {  // the second pass reads what this build has written
    const auto record = load_device_record(path);
    BOOST_REQUIRE(record.ok());
    BOOST_TEST(changes_between(record->has, full_container()).is_none());
    BOOST_REQUIRE(store_device_record(path, *record).ok());
  }
}

BOOST_AUTO_TEST_CASE(a_hardware_file_with_the_users_spelling_shows_no_change) {
  const scratch_directory directory;
  const std::filesystem::path path = directory.path + vms::hardware_name;
  std::filesystem::create_directories(path.parent_path());
  std::ofstream(path) << R"({"parts":[{"name":"lan","fixed":{"kind":"nic","way":")"
                         "routed up.0.7 up.0.7 10.0.0.2, 10.0.0.3 FD00:0::A 02:00:00:00:00:AB "
                         "10.1.0.5,fd01:0::/64 mode=private via=169.254.0.9,FE80::B tagged=5,10-20 "
                         R"(tables4=254, 100,vrf:red tables6=vrf:red"}}]})";
  const auto has = vms::load_hardware(directory.path);
  BOOST_REQUIRE(has.ok());
  BOOST_TEST(has->devices.at("lan").attributes.at("way") == nic_text::to_connection(full_nic()));
  for (const std::string way :
       {"veth br0     ", "veth      ", "veth br0 br0.none     mode=isolated",
        "wire lan  10.0.0.2  02:00:00:00:00:ab ", "macvlan up.7 up.7     gvrp=on",
        "routed    fd00::a  fd01::/64"})
    BOOST_TEST(nic_text::to_connection(nic_text::from_connection(way)) == way);
}

BOOST_AUTO_TEST_CASE(an_invalid_item_is_left_out_and_noted_for_a_routed_nic) {
  for (const auto type : {nic_type::veth, nic_type::routed}) {
    nic n;
    n.type = type;
    nic_text::assign(n, n.routes, "10.1.0.0/24, wrong,10.2.0.1,");
    BOOST_TEST((n.routes == std::vector{subnet("10.1.0.0/24"), subnet("10.2.0.1/32")}));
    BOOST_TEST(n.invalid_value == (type == nic_type::routed ? "wrong" : ""));
  }
}

BOOST_AUTO_TEST_CASE(an_invalid_value_does_not_change_a_running_nic) {
  auto wanted = full_container();
  wanted.nics[0].invalid_value = "wrong";
  BOOST_TEST(changes_between(full_container(), wanted).is_none());
}

BOOST_AUTO_TEST_CASE(disk_and_proxy_values_keep_their_text) {
  for (const std::string name : {"", "private", "shared", "slave", "unbindable", "rprivate",
                                 "rshared", "rslave", "runbindable"})
    BOOST_TEST(device_text::format_propagation(device_text::parse_propagation(name)) == name);
  for (const std::string node : {"", "c 1 3 0660 0 0", "b -1 -1 0600 1000 5"})
    BOOST_TEST(device_text::format_node(device_text::parse_node(node)) == node);
  BOOST_TEST((device_text::parse_id("4294967296") == UINT32_MAX));
}

}  // namespace muster::instances::device_values_test
