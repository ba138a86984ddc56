#include "actors/host/limits/rates.hpp"
#include "http/config/device_keys.hpp"
#include "http/config/instance_keys.hpp"
#include "http/config/project_keys.hpp"
#include "http/config/spread_keys.hpp"
#include "http/extensions/extensions.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "http/routing/endpoints.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/bgp_config.hpp"
#include "storage/identity.hpp"
#include "storage/rows/map_view.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <fstream>
#include <set>

using namespace muster;
using namespace muster::http;

BOOST_AUTO_TEST_SUITE(keys)

BOOST_AUTO_TEST_CASE(numbers_with_units) {
  using units::bytes;
  BOOST_TEST(*bytes("512MiB") == 512ULL << 20);
  BOOST_TEST(*bytes("1GB") == 1'000'000'000ULL);
  BOOST_TEST(*bytes("7") == 7ULL);
  for (const char* bad : {"", "MiB", "-1", "1 GiB", "banana", "99999999999999999999999999",
                          "9999999999999999999GiB", "16EiB", "1gib", "1.5GiB", "0x10"})
    BOOST_CHECK_MESSAGE(!bytes(bad), bad);
  BOOST_TEST(*units::bytes_or_percent("50%", 2000) == 1000ULL);
  for (const char* bad : {"0%", "101%", "%", "-5%", "5.5%"})
    BOOST_CHECK_MESSAGE(!units::bytes_or_percent(bad, 2000), bad);
  BOOST_TEST(*units::flag("YES"));
  BOOST_TEST(!*units::flag("off"));
  BOOST_TEST(!units::flag("maybe"));
}

BOOST_AUTO_TEST_CASE(values_are_checked_not_only_names) {
  for (const string_map& good : {string_map{{"limits.cpu", "2"}},
                                 {{"limits.memory", "50%"}},
                                 {{"limits.processes", "100"}},
                                 {{"security.privileged", "1"}},
                                 {{"user.x", "a\nb"}},
                                 {{"cloud-init.user-data", "#\n"}},
                                 {{"limits.cpu", "0-1"}},
                                 {{"limits.cpu", "1,3"}},
                                 {{"raw.lxc", "# none\n lxc.cap.drop = mknod\n\nLXC.autodev=1"}},
                                 {{"limits.kernel.nofile", "100:200"}},
                                 {{"limits.kernel.memlock", "100:unlimited"}},
                                 {{"linux.sysctl.net.ipv4.ip_forward", "1"}},
                                 {{"snapshots.pattern", "{{ creation_date|date:'2006-01-02' }}"}},
                                 {{"raw.lxc", "lxc.cgroup2.devices.allow = c 10:200 rwm"}},
                                 {{"raw.lxc", "lxc.cgroup.memory.swappiness=1\nlxc.proc.a = 1"}},
                                 {{"boot.autostart", "last-state"}},
                                 {{"limits.cpu.nodes", "balanced"}},
                                 {{"snapshots.schedule", "@startup, @daily"}},
                                 {{"limits.memory", "1MiB"}},
                                 {{"limits.cpu", ""}}})
    BOOST_TEST(check_instance_config(good).ok(), good.begin()->first);
  for (const string_map& bad : {string_map{{"limits.cpu", "0"}},
                                {{"limits.cpu", "3-1"}},
                                {{"limits.cpu", "1,,3"}},
                                {{"limits.cpu", "1-"}},
                                {{"limits.cpu", "0-9999999"}},
                                {{"limits.cpu", "abc"}},
                                {{"limits.cpu", "99999999999999999999999999"}},
                                {{"limits.memory", "banana"}},
                                {{"limits.memory", "0"}},
                                {{"limits.memory", "512"}},
                                {{"limits.processes", "-1"}},
                                {{"security.privileged", "maybe"}},
                                {{"environment.A", "1\n2"}},
                                {{"nonsense", "1"}},
                                {{"snapshots.pattern", "x%d%d"}},
                                {{"snapshots.pattern", "two words"}},
                                {{"snapshots.pattern", "{{ creation_date|date:'2006/01' }}"}},
                                {{"raw.lxc", "x"}},
                                {{"raw.lxc", "lxc.notaconfigkey=invalid"}},
                                {{"raw.lxc", "lxc.signal.halt = none"}},
                                {{"raw.lxc", "lxc.cap.drop=\nlxc.IDMAP ="}},
                                {{"raw.lxc", "lxc.rootfs.path=/"}},
                                {{"raw.lxc", "lxc.net.0.type=none"}},
                                {{"raw.apparmor", "x"}},
                                {{"limits.kernel.files", "1"}},
                                {{"limits.kernel.nproc", "200:100"}},
                                {{"limits.kernel.nofile", "unlimited"}},
                                {{"linux.sysctl.kernel.panic", "1"}},
                                {{"linux.sysctl.kernel.domainname", "$(reboot)"}},
                                {{"limits.processes", "99999999"}},
                                {{"linux.sysctl.net./../kernel.panic", "1"}},
                                {{"security.idmap.size", "0"}},
                                {{"limits.cpu.allowance", "much"}},
                                {{"limits.kernel.nofile", "1:2:3"}},
                                {{"boot.autostart", "perhaps"}}})
    BOOST_TEST(!check_instance_config(bad).ok(), bad.begin()->first);
}

BOOST_AUTO_TEST_CASE(mixed_version_cluster_refuses_a_sync_interval_below_five_seconds) {
  BOOST_TEST(!check_known_to_earlier_releases({{"cluster.replicas.interval", "4s"}}).ok());
  BOOST_TEST(check_known_to_earlier_releases({{"cluster.replicas.interval", "5s"}}).ok());
}

BOOST_AUTO_TEST_CASE(devices_that_would_do_nothing_are_refused) {
  const string_map root{{"type", "disk"}, {"path", "/"}, {"pool", "p"}};
  const string_map nic{{"type", "nic"}, {"network", "br0"}, {"name", "eth0"}};
  BOOST_TEST(check_devices({{"root", root}, {"eth0", nic}}).ok());
  BOOST_TEST(check_devices({{"eth0", {{"type", "nic"}, {"nictype", "p2p"}}}}).ok());
  BOOST_TEST(check_devices({{"eth0", {{"type", "none"}}}}).ok());
  BOOST_TEST(check_devices({{"a", {{"type", "unix-char"}, {"source", "/dev/zero"}}}}).ok());
  for (const string_map& bad :
       {string_map{},
        {{"type", "proxy"}},
        {{"type", "infiniband"}},
        {{"type", "pci"}},
        {{"type", "pci"}, {"address", "../01:00.0"}},
        {{"type", "gpu"}, {"gputype", "mig"}},
        {{"type", "usb"}, {"vendorid", "0x0403"}},
        {{"type", "unix-hotplug"}},
        {{"type", "unix-char"}},
        {{"type", "disk"}, {"path", "/mnt"}, {"source", "x"}},
        {{"type", "disk"}, {"path", "/"}},
        {{"type", "nic"}, {"nictype", "sriov"}, {"parent", "eth0"}},
        {{"type", "nic"}, {"nictype", "bridged"}},
        {{"type", "nic"}, {"network", "br0"}, {"ipv4.address", "10.0.0"}},
        {{"type", "nic"}, {"network", "br0"}, {"hwaddr", "zz"}},
        {{"type", "nic"}, {"nictype", "p2p"}, {"hwaddr", "01:00:00:00:00:01"}},
        {{"type", "nic"}, {"nictype", "p2p"}, {"hwaddr", "00:00:00:00:00:00"}},
        {{"type", "nic"}, {"nictype", "p2p"}, {"name", "lo"}},
        {{"type", "nic"}, {"nictype", "p2p"}, {"host_name", "veth0123abcd"}},
        {{"type", "disk"}, {"path", "/dev"}, {"source", "/srv"}},
        {{"type", "disk"}, {"path", "/dev/"}, {"source", "/srv"}},
        {{"type", "disk"}, {"path", "//dev/."}, {"source", "/srv"}},
        {{"type", "unix-char"}, {"path", "/a"}, {"major", "9999"}},
        {{"type", "nic"}, {"network", "br0"}, {"name", "a b"}},
        {{"type", "nic"}}})
    BOOST_TEST(!check_devices({{"d", bad}}).ok());
  BOOST_TEST(!check_devices({{"a", nic}, {"b", nic}}).ok());  // one name
}

BOOST_AUTO_TEST_CASE(invalid_proxy_devices_are_refused) {
  const string_map valid{
      {"type", "proxy"}, {"listen", "tcp:127.0.0.1:80"}, {"connect", "tcp:127.0.0.1:80"}};
  BOOST_TEST(check_devices({{"p", valid}}).ok());
  for (string_map device : {string_map{{"connect", "tcp:localhost:80"}},
                            {{"listen", "tcp:0.0.0.0:0"}},
                            {{"listen", "tcp:1.2.3.4:1-70000"}},
                            {{"listen", ""}},
                            {{"connect", "tcp:127.0.0.1:80-81"}},
                            {{"connect", "unix:run"}},
                            {{"nat", "true"}},
                            {{"nat", "true"}, {"listen", "tcp:10.1.2.3:80"}},
                            {{"mode", "9"}}}) {
    const auto changed = device.begin()->first + "=" + device.begin()->second;
    device.insert(valid.begin(), valid.end());
    auto checked = check_devices({{"p", device}});
    if (checked) checked = check_forwards(storage::map_view{}, {}, {{"p", device}});
    BOOST_CHECK_MESSAGE(!checked && checked.error().code == errc::bad_request, changed);
  }
}

namespace {

/// Returns why a network refuses a change from `before` to `key=value`; empty if it is accepted.
std::string network_key_error(const std::string& type, const string_map& before,
                              const std::string& key, const std::string& value) {
  auto config = before;
  config[key] = value;
  auto checked = check_keys(network_noun, type, "net", config);
  if (checked) checked = check_together(network_noun, type, before, config);
  if (const auto peers = net::parse_bgp_peers(config); checked && !peers) checked = peers.error();
  BOOST_CHECK(checked || checked.error().code == errc::bad_request);
  return checked ? "" : checked.error().detail;
}

}  // namespace

BOOST_AUTO_TEST_CASE(search_domains_that_exceed_a_dhcp_option_are_refused) {
  std::string domains = "first.test";
  BOOST_TEST(network_key_error("ovn", {}, "dns.search", domains) == "");
  for (int n = 0; n < 5; ++n) domains += "," + std::string(50, 'x') + std::to_string(n) + ".test";
  BOOST_TEST(network_key_error("ovn", {}, "dns.search", domains).find("255 bytes") !=
             std::string::npos);
}

BOOST_AUTO_TEST_CASE(invalid_bgp_peers_are_refused) {
  const string_map peer{{"bgp.peers.router.address", "192.0.2.1"}, {"bgp.peers.router.asn", "65000"}};
  BOOST_TEST(network_key_error("bridge", peer, "bgp.peers.router.password", "secret") == "");
  const std::array<std::string, 3> cases[] = {{"router.password", "x\"; }", "without double quotes"},
                                              {"router.asn", "0", "Invalid value"},
                                              {"a.b.asn", "1", "Invalid option"},
                                              {"router.address", "fe80::1", "link-local"},
                                              {"router.holdtime", "2", "Invalid value"},
                                              {"a;b.asn", "1", "letters"}};
  for (const auto& [key, value, reason] : cases) {
    const auto error = network_key_error("bridge", peer, "bgp.peers." + key, value);
    BOOST_TEST(error.find(reason) != std::string::npos, key << " gives: " << error);
  }
}

BOOST_AUTO_TEST_CASE(values_that_an_older_version_took_block_nothing) {
  const storage::map_view nothing;
  instance old;
  old.name = "d1";
  old.config = {{"limits.memory", "lots"}, {"security.privileged", "perhaps"}};
  old.devices = {{"g", {{"type", "infiniband"}}}};
  auto next = old;
  next.config["user.new"] = "1";
  BOOST_TEST(check_instance(nothing, &old, next).ok());
  next.config["limits.memory"] = "more";
  BOOST_TEST(!check_instance(nothing, &old, next).ok());
  profile was;
  was.config = old.config;
  was.devices = old.devices;
  auto becomes = was;
  becomes.config["user.new"] = "1";
  BOOST_TEST(check_profile(nothing, &was, becomes).ok());
  becomes.devices["h"] = old.devices["g"];
  BOOST_TEST(!check_profile(nothing, &was, becomes).ok());
}

BOOST_AUTO_TEST_CASE(escape_codes_are_accepted_in_user_keys_but_refused_in_raw_lxc) {
  const storage::map_view nothing;
  profile colours;
  colours.name = "colours";
  colours.config = {{"user.motd", "\x1b[31mred\x1b[0m"},
                    {"cloud-init.user-data", "#cloud-config\n# \x1b[1m\n"}};
  BOOST_TEST(check_profile(nothing, nullptr, colours).ok());
  colours.config["raw.lxc"] = "\x1b[1m";
  BOOST_TEST(!check_profile(nothing, nullptr, colours).ok());
}

BOOST_AUTO_TEST_CASE(keys_of_bridges_fit_each_other) {
  const string_map before{{"ipv4.address", "10.9.8.1/24"},
                          {"ipv4.dhcp.ranges", "10.1.1.5-10.1.1.9"}};
  const auto with = [&](string_map more) {
    more.insert(before.begin(), before.end());
    return check_together(network_noun, "bridge", before, more).ok();
  };
  BOOST_TEST(with({{"user.x", "1"}}));  // what was there stays
  BOOST_TEST(with({{"ipv4.dhcp.ranges", "10.9.8.5-10.9.8.9, 10.9.8.20-10.9.8.29"}}));
  BOOST_TEST(!with({{"ipv4.dhcp.ranges", "10.9.8.5-10.9.9.9"}}));
  BOOST_TEST(!with({{"ipv4.address", "10.9.7.1/24"}}));
  BOOST_TEST(with({{"ipv4.address", "10.1.1.1/24"}}));
  BOOST_TEST(with({{"ipv4.address", "none"}}));
  BOOST_TEST(!with({{"ipv6.address", "fd00::1/64"}, {"bridge.mtu", "1000"}}));
  BOOST_TEST(with({{"ipv6.address", "none"}, {"bridge.mtu", "1000"}}));
}

/// docs/reference/configuration.md has each table of keys as it is; those it lacks lie beside the
/// test's program.
BOOST_AUTO_TEST_CASE(keys_are_the_ones_that_are_listed) {
  const auto listed = storage::read_file(MUSTER_DOCS "/reference/configuration.md").value();
  std::string missing;
  for (const auto& t : all_key_tables())
    if (const auto rows = rows_of_page(t); listed.find(rows) == std::string::npos)
      missing += std::string(t.of) + " " + std::string(t.kind) + "\n\n" + rows + "\n";
  if (!missing.empty()) std::ofstream("configuration.md") << missing;
  BOOST_TEST(missing == "");
}

BOOST_AUTO_TEST_CASE(keys_are_described_in_the_shape_of_incus) {
  const auto text = configuration_json();
  for (const char* part : {"{\"configs\":{\"server\":{\"server\":{\"keys\":[{\"authorization.",
                           "\"devices\":{\"disk\":{\"keys\":[", "\"nic\":{\"keys\":[",
                           "\"network-bridge\":{\"common\":{\"keys\":[", "{\"user.*\":{"})
    BOOST_CHECK_MESSAGE(text.find(part) != std::string::npos, part);
  std::set<std::string> names;
  for (const auto& t : all_key_tables())
    for (const auto& k : t.keys) {
      BOOST_CHECK_MESSAGE(
          names.insert(std::string(t.of) + "/" + std::string(t.kind) + "/" + std::string(k.name))
              .second,
          k.name);
      BOOST_CHECK_MESSAGE(!k.about.empty(), k.name);
    }
}

/// docs/reference/api.md has the table of endpoints as it is; the one that is wanted lies beside
/// the test's program.
BOOST_AUTO_TEST_CASE(endpoints_are_the_ones_that_are_listed) {
  const auto wanted = endpoints_as_text();
  const auto listed = storage::read_file(MUSTER_DOCS "/reference/api.md").value();
  const bool is_there = listed.find(wanted) != std::string::npos;
  if (!is_there) std::ofstream("api.md") << wanted;
  BOOST_TEST(is_there);
}

BOOST_AUTO_TEST_CASE(every_api_extension_has_an_existing_test_or_a_reason) {
  std::set<std::string_view> names;
  for (const auto& extension : api_extensions()) {
    names.insert(extension.name);
    BOOST_TEST(extension.test.empty() != extension.note.empty(), extension.name);
    if (extension.test.empty()) continue;
    const auto space = extension.test.find(' ');
    const auto source =
        storage::read_file(MUSTER_DOCS "/../tests/" + std::string(extension.test.substr(0, space)));
    BOOST_TEST((source && source->find(extension.test.substr(space + 1)) != std::string::npos),
               extension.test);
  }
  BOOST_TEST(names.size() == 562U);
  const auto wanted = extensions_as_text();
  const bool is_current =
      storage::read_file(MUSTER_DOCS "/reference/extensions.md").value().ends_with(wanted);
  if (!is_current) std::ofstream("extensions.md") << wanted;
  BOOST_TEST(is_current);
}

BOOST_AUTO_TEST_CASE(a_disk_limit_may_have_bytes_and_operations) {
  const auto limits = instances::disk_limits("8:0", *instances::disk_rate_of("500iops,2MiB"), {});
  BOOST_TEST(limits.at(0).v2.value == "8:0 rbps=2097152");
  BOOST_TEST(limits.at(1).v2.value == "8:0 riops=500");
  for (const char* text : {"1MB,2MB", "1MB,0iops", "1MB,x", ","})
    BOOST_TEST(!instances::disk_rate_of(text).has_value(), text);
}

BOOST_AUTO_TEST_SUITE_END()
