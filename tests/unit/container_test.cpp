#include "schemas/box/container.hpp"

#include "actors/host/instance_devices/device_changes.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/cpu_assignment.hpp"
#include "actors/host/limits/id_ranges.hpp"
#include "actors/host/limits/limit_text.hpp"
#include "actors/host/limits/lxc_lines.hpp"
#include "actors/host/limits/rates.hpp"
#include "actors/host/limits/running.hpp"
#include "actors/host/limits/user_ids.hpp"
#include "actors/instances/boot_order.hpp"
#include "schemas/box/requests.hpp"
#include "schemas/keys/shared_ids.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/device_record.hpp"
#include "storage/instances/schedule.hpp"
#include "actors/host/limits/oom_kills.hpp"

#include <boost/test/unit_test.hpp>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

using namespace muster;
using namespace muster::instances;

BOOST_AUTO_TEST_SUITE(containers)

BOOST_AUTO_TEST_CASE(cpu_use_is_read_from_either_version_of_cgroups) {
  BOOST_TEST(cpu_ns_in("usage_usec 1234567\nuser_usec 1000000\nsystem_usec 234567\n") ==
             1'234'567'000u);
  BOOST_TEST(cpu_ns_in("nr_periods 0\nusage_usec 5\n") == 5'000u);
  BOOST_TEST(cpu_ns_in("nr_periods 0\nnr_throttled 0\nthrottled_time 0\n") == 0u);
  BOOST_TEST(cpu_ns_in("") == 0u);
  BOOST_TEST(cpu_ns_in("usage_usec") == 0u);
}

BOOST_AUTO_TEST_CASE(groups_are_looked_for_where_those_of_process_1_are) {
  using bases = std::set<std::string>;
  BOOST_TEST((cgroup_bases("0::/init.scope\n") == bases{""}));
  BOOST_TEST((cgroup_bases("3:cpu,cpuacct:/\n1:name=systemd:/docker/1f\n0::/\n") ==
              bases{"", "docker/1f"}));
  BOOST_TEST((cgroup_bases("") == bases{""}));
}

/// What is written to a file of either version; empty: nothing, so that it is as without a limit.
std::string limit_in(const string_map& config, const std::string& file) {
  container c;
  c.config = config;
  limit_text::assign_limits(c);
  for (const auto& l : limits_of(c.limits, c.if_container()->limits, 1'000'000'000))
    for (const auto* at : {&l.v1, &l.v2})
      if (at->file == file && l.is_set) return at->value;
  return {};
}

BOOST_AUTO_TEST_CASE(a_folder_is_a_container_s_only_by_its_exact_name) {
  BOOST_CHECK((container_of_name("i7") == object_id{7}));
  for (const char* other : {"", "i", "i0", "i07", "7", "x7", "i7.coming", "i-7"})
    BOOST_TEST(!container_of_name(other), other);
}

BOOST_AUTO_TEST_CASE(instances_start_in_their_order) {
  using ids = std::set<object_id>;
  boot_order order({{{1}, 0, 0}, {{2}, 5, 0}, {{3}, 5, 2000}, {{4}, 5, 0}, {{5}, 9, 0}});
  ids settled;
  const auto held = [&](std::uint64_t now_ms) {
    return order.held_back(now_ms, [&](object_id id) { return settled.contains(id); });
  };
  BOOST_TEST((held(1000) == ids{{1}, {2}, {3}, {4}}));
  settled = {{5}};
  BOOST_TEST((held(2000) == ids{{1}, {4}}));
  settled = {{5}, {2}};
  BOOST_TEST((held(3000) == ids{{1}, {4}}));
  settled = {{5}, {2}, {3}};
  BOOST_TEST((held(4000) == ids{{1}, {4}}));  // the pause that the third wants
  BOOST_TEST((held(5999) == ids{{1}, {4}}));
  BOOST_TEST((held(6000) == ids{{1}}));
  settled.insert({4});
  BOOST_TEST((held(6001) == ids{}));
  order = boot_order({{{1}, 7, 0}, {{2}, boot_order::before_all, 0}, {{3}, 0, 0}});
  settled = {};
  BOOST_TEST((held(7000) == ids{{1}, {3}}));
}

BOOST_AUTO_TEST_CASE(boot_order_continues_a_minute_after_the_last_progress_of_a_group) {
  using ids = std::set<object_id>;
  boot_order order({{{1}, 9, 0}, {{2}, 9, 0}, {{3}, 5, 0}, {{4}, 1, 0}});
  ids settled;
  const auto held = [&](std::uint64_t now_ms) {
    return order.held_back(now_ms, [&](object_id id) { return settled.contains(id); });
  };
  BOOST_TEST((held(100'000) == ids{{3}, {4}}));
  settled = {{1}};
  BOOST_TEST((held(150'000) == ids{{3}, {4}}));
  BOOST_TEST((held(209'999) == ids{{3}, {4}}));
  BOOST_TEST(order.take_overdue().empty());
  BOOST_TEST((held(210'000) == ids{{4}}));
  BOOST_TEST((order.take_overdue() == std::vector<object_id>{{2}}));
  BOOST_TEST((held(269'999) == ids{{4}}));
}

BOOST_AUTO_TEST_CASE(when_a_schedule_wants_a_snapshot) {
  std::tm at{};  // Wednesday, 30 December, 6:20
  at.tm_min = 20, at.tm_hour = 6, at.tm_mday = 30, at.tm_mon = 11, at.tm_wday = 3;
  for (const char* schedule :
       {"* * * * *", "20 6 * * *", "*/10 * * * *", "0,20 6-8 30 12 *", "20 6 * dec wed",
        "5/5 * * * *", "20 6 1 * 3", "20 6 30 * 1", "@hourly", "@never,@hourly", "@daily, @hourly",
        "@startup, 20 5,6 * * *", "1 1 * * *, 20 6 * * *, @daily", "@Hourly"})
    BOOST_TEST(names_minute(schedule, at, 80), schedule);
  for (const char* schedule :
       {"", "@startup", "@startup, 21 5,6 * * *", "21 * * * *", "* 7 * * *", "* * 1 * *",
        "* * * jan *", "20 6 1 * 1", "@daily", "@never", "7/5 * * * *"})
    BOOST_TEST((!names_minute(schedule, at, 80) && is_schedule(schedule)), schedule);
  for (const char* schedule : {"often", "* * * *", "60 * * * *", "* * 0 * *", "5-1 * * * *",
                               "*/0 * * * *", "@sometimes", "* * * * * *", "1,,x * * * *"})
    BOOST_TEST(!is_schedule(schedule), schedule);
  BOOST_TEST(!names_minute("@hourly", at, 81));
  for (const char* schedule :
       {"@startup", "@daily, @startup", "10 5,6 * * *, @startup", "@STARTUP"})
    BOOST_TEST(names_start(schedule), schedule);
  for (const char* schedule : {"", "@daily", "* * * * *"}) BOOST_TEST(!names_start(schedule));
}

BOOST_AUTO_TEST_CASE(limits_as_the_kernel_takes_them) {
  const struct {
    string_map config;
    std::string file;
    std::string value;
  } all[]{
      {{{"limits.cpu", "2"}}, "cpu.max", ""},
      {{{"limits.cpu", "2"}, {"limits.cpu.allowance", "25ms/200ms"}}, "cpu.max", "25000 200000"},
      {{{"limits.cpu.allowance", "50%"}}, "cpu.shares", "512"},
      {{{"limits.cpu.allowance", "50%"}}, "cpu.max", ""},
      {{{"limits.cpu.priority", "0"}}, "cpu.weight", "9"},
      {{{"limits.cpu.priority", "10"}}, "cpu.weight", ""},
      {{{"limits.memory", "64MiB"}}, "memory.max", "67108864"},
      {{{"limits.memory", "50%"}}, "memory.limit_in_bytes", "500000000"},
      {{{"limits.memory", "512"}}, "memory.max", "1048576"},
      {{{"limits.memory", "50%"}, {"limits.memory.enforce", "soft"}}, "memory.max", ""},
      {{{"limits.memory", "50%"}, {"limits.memory.enforce", "soft"}}, "memory.high", "500000000"},
      {{{"limits.memory.swap", "false"}}, "memory.swap.max", "0"},
      {{{"limits.memory.swap", "false"}}, "memory.swappiness", "0"},
      {{{"limits.memory.swap", "1MiB"}}, "memory.swap.max", "1048576"},
      {{{"limits.memory.swap", "1MiB"}}, "memory.memsw.limit_in_bytes", ""},
      {{{"limits.memory.swap", "1MiB"}, {"limits.memory", "2MiB"}},
       "memory.memsw.limit_in_bytes",
       "3145728"},
      {{{"limits.memory.swap.priority", "0"}}, "memory.swappiness", "70"},
      {{{"limits.memory.swap.priority", "10"}}, "memory.swappiness", "60"},
      {{{"limits.processes", "100"}}, "pids.max", "100"},
      {{{"limits.disk.priority", "10"}}, "io.weight", "default 1000"},
      {{{"limits.disk.priority", "0"}}, "blkio.weight", "10"},
      {{{"limits.hugepages.2MB", "4MiB"}}, "hugetlb.2MB.max", "4194304"},
      {{{"limits.memory", "much"}, {"limits.cpu", "-1"}}, "memory.max", ""},
  };
  for (const auto& one : all) BOOST_TEST(limit_in(one.config, one.file) == one.value, one.file);
  for (const auto& l : limits_of({}, {}, 1000)) BOOST_TEST(!l.is_set, l.v1.file);
  const auto free = limits_of({}, {}, 1000, "33");  // what was set before does not stay
  BOOST_TEST(std::count(free.begin(), free.end(),
                        group_limit{{"memory.swappiness", "33"}, {}, false, false}) == 1);
}

BOOST_AUTO_TEST_CASE(processors_that_a_container_gets) {
  processors server{{0, 1, 2, 3, 8}, {{0, {0, 1, 2}}, {1, {3, 7, 8}}}, {{0, 2}, {1, 1}, {3, 1}}};
  const auto chosen = [&](const char* cpus, const char* nodes, const char* now = "") {
    return cpu_text(choose_cpus(
        limit_text::parse_cpu_limits({{"limits.cpu", cpus}, {"limits.cpu.nodes", nodes}}), server,
        parse_cpu_list(now)));
  };
  BOOST_TEST(chosen("", "") == "0-3,8");
  BOOST_TEST(chosen("2-11", "") == "2-3,8");  // those that are there
  BOOST_TEST(chosen("5-6", "") == "0-3,8");
  BOOST_TEST(chosen("1", "") == "2");
  BOOST_TEST(chosen("1", "", "8") == "8");  // it is no worse there
  BOOST_TEST(chosen("1", "", "0") == "2");
  BOOST_TEST(chosen("3", "") == "1-2,8");
  BOOST_TEST(chosen("9", "") == "0-3,8");
  BOOST_TEST(chosen("", "1") == "3,8");
  BOOST_TEST(chosen("1", "0-0,1") == "2");
  BOOST_TEST(chosen("1", "1") == "8");
  BOOST_TEST(chosen("", "5") == "0-3,8");
  BOOST_TEST(chosen("", "balanced") == "3,8");
  BOOST_TEST(chosen("", "balanced", "0-2") == "0-2");  // chosen once
  for (const char* text : {"3", "0-1", "0,2-4,9"})
    BOOST_TEST(cpu_text(parse_cpu_list(text)) == text);
}

BOOST_AUTO_TEST_CASE(sysctls_are_set_by_who_may) {
  const auto key_of = [](const char* name, const char* value, const char* privileged) {
    const string_map config{{"linux.sysctl." + std::string(name), value},
                            {"security.privileged", privileged}};
    const auto all = lines_of(config);
    if (all.empty() && sysctls_set_by_host(config) == string_map{{name, value}})
      return std::string("hook");
    return all.size() == 1 ? all.front().first : "none";
  };
  constexpr const char* hook = "hook";
  BOOST_TEST(key_of("net.ipv4.ip_forward", "1", "true") == "lxc.sysctl.net.ipv4.ip_forward");
  BOOST_TEST(key_of("kernel.shmmax", "1", "false") == "lxc.sysctl.kernel.shmmax");
  BOOST_TEST(key_of("kernel.shmmax", "1", "true") == hook);
  BOOST_TEST(key_of("kernel.domainname", "a.b", "false") == hook);
  // The hook gets values as they are, and liblxc, which would pass them to a shell, gets no line.
  for (const char* value : {"a;b", "$(a)", "`a`", "a\"b", "a'b", "a>b", "a\nb", "a&b", "a\\b"})
    BOOST_TEST(key_of("kernel.domainname", value, "true") == hook, value);
  BOOST_TEST(key_of("fs.mqueue.a;b", "1", "true") == hook);
}

BOOST_AUTO_TEST_CASE(request_to_the_helper_preserves_any_bytes) {
  using namespace std::string_literals;
  box::exec w;
  w.target.data_dir = "/some where";
  w.target.id = {7};
  w.target.generation = 3;
  w.target.tree = "tree";
  w.target.config = {{"user.a = b", "x\0y\n"s}, {"environment.LARGE", std::string(3u << 20, 'x')}};
  w.target.nics = {{"a nic", "eth 0", nic_type::veth, "", "00:16:3e:00:00:01", "host", 9000, {}, {1}, {2}}};
  w.target.disks = {
      {"data", "/a volume", "srv", "/a host", "/a", true, false, true, false, device_node{false, 1, 3, 0600}}};
  w.target.if_container()->bounds = {{"/a", {1000000}, {}}};
  w.uid = 1000;
  w.environment = {{"A", "b=c d"}};
  w.command = {"sh", "-c", "", "--"};
  const auto message = box::encode(w);
  const auto decoded = box::decode(message);
  BOOST_REQUIRE(decoded.ok());
  const auto* again = &std::get<box::exec>(*decoded);
  BOOST_TEST((box::title_of(*decoded) == std::vector<std::string>{"exec", "i7"}));
  BOOST_TEST(again->target.data_dir == w.target.data_dir);
  BOOST_TEST(again->target.id.value == 7u);
  BOOST_TEST(again->target.generation == 3u);
  BOOST_TEST((again->target.config == w.target.config));
  BOOST_TEST((again->target.nics == w.target.nics));
  BOOST_TEST((again->target.disks == w.target.disks));
  BOOST_TEST(again->target.if_container()->bounds.size() == 1u);
  BOOST_TEST(again->target.tree == "tree");
  BOOST_TEST((again->uid == w.uid));
  BOOST_TEST((again->environment == w.environment));
  BOOST_TEST((again->command == w.command));
  for (const std::size_t size : {message.size() - 8, std::size_t{3}, message.size() / 2})
    BOOST_TEST(!box::decode(std::string_view(message).substr(0, size)).ok());
}

BOOST_AUTO_TEST_CASE(device_record_of_an_earlier_release_is_read) {
  std::string file;
  const auto put = [&](std::initializer_list<std::string_view> words) {
    for (const auto word : words) (file += {static_cast<char>(word.size()), 0, 0, 0}) += word;
  };
  put({"field", "data_dir", "", "field", "id", "0", "field", "generation", "1", "field", "ephemeral", "false"});
  put({"nic", "eth0", "eth0", "veth", "br0", "00:16:3e:00:00:01", "veth1", "1400", "", "", "8000", "of nic", "6", "br0.7"});
  put({"disk", "data", "/volume", "/srv", "", "", "", "yes", "", "yes", "yes", "propagation", "", "shared"});
  put({"proxy", "web", "tcp:0.0.0.0:80", "tcp:10.0.0.2:80", "", "", "", "", "", "", "", "true"});
  put({"option", "init", "4711"});
  const auto path = std::filesystem::temp_directory_path() / ("muster-devices-" + std::to_string(::getpid()));
  std::ofstream(path) << file;
  for (int pass = 0; pass < 2; ++pass) {  // the second pass reads what this build has written
    const auto record = load_device_record(path);
    BOOST_REQUIRE(record.ok());
    nic eth0{"eth0", "eth0", nic_type::veth, "br0", "00:16:3e:00:00:01", "veth1", 1400, {}, {}, {8000}};
    eth0.vlan = nic_vlan{"br0", 7};
    BOOST_TEST((record->has.nics == std::vector{eth0}));
    BOOST_TEST((record->has.disks == std::vector{disk{"data", "/volume", "/srv", "", "", true, false, true, true, {}, "", {propagation_kind::shared}}}));
    BOOST_TEST((record->has.proxies == std::vector{proxy{"web", "tcp:0.0.0.0:80", "tcp:10.0.0.2:80", false, {}, {}, {}, {}, {}, false, true}}));
    BOOST_TEST((record->notes == string_map{{"init", "4711"}}));
    BOOST_REQUIRE(store_device_record(path, *record).ok());
  }
  std::ofstream(path) << file.substr(0, file.size() - 1);
  BOOST_TEST((load_device_record(path).error().code == errc::corrupt));
  std::filesystem::remove(path);
}

disk a_disk(const std::string& name, const std::string& path, const std::string& from = "/a") {
  return {name, {}, path, from};
}

/// Names of devices, in the order of what is done with them.
template <class Device>
std::string names_of(const std::vector<Device>& all) {
  std::string text;
  for (const auto& d : all) text += d.device + " ";
  return text;
}

BOOST_AUTO_TEST_CASE(devices_that_change_and_those_that_lie_below_them) {
  container there;
  container wanted;
  there.disks = {a_disk("a", "/srv"), a_disk("b", "/srv/in"), a_disk("c", "/srv2"),
                 a_disk("d", "/x")};
  wanted.disks = {a_disk("a", "/srv", "/b"), a_disk("b", "/srv/in"), a_disk("c", "/srv2"),
                  a_disk("e", "/srv/in/side")};
  auto to_do = changes_between(there, wanted);
  BOOST_TEST(names_of(to_do.disks_off) == "d b a ");
  BOOST_TEST(names_of(to_do.disks_on) == "a b e ");
  BOOST_TEST(changes_between(wanted, wanted).is_none());
}

BOOST_AUTO_TEST_CASE(interfaces_keep_their_names) {
  const auto a_nic = [](const std::string& device, const std::string& name) {
    return nic{device, name, nic_type::veth, "", "", "host-" + device};
  };
  container there;
  there.nics = {a_nic("a", ""), a_nic("b", ""), a_nic("c", "eth1")};
  name_nics(there.nics);
  BOOST_TEST((there.nics[0].name == "eth0" && there.nics[1].name == "eth2"));
  container wanted;
  wanted.nics = {a_nic("b", ""), a_nic("c", "eth1"), a_nic("d", "")};
  wanted.nics[0].mtu = 1400;
  name_nics(wanted.nics, there.nics);
  BOOST_TEST((wanted.nics[0].name == "eth2" && wanted.nics[2].name == "eth0"));
  const auto to_do = changes_between(there, wanted);
  BOOST_TEST(names_of(to_do.nics_off) == "a ");
  BOOST_TEST(names_of(to_do.nics_on) == "d ");
  BOOST_TEST(names_of(to_do.nics_tuned) == "b ");
  there.nics[0].name = "lan";  // somebody has called it so, and does not any more
  wanted.nics = {a_nic("a", "")};
  name_nics(wanted.nics, there.nics);
  BOOST_TEST(wanted.nics[0].name == "eth0");
  there.nics[0].host_name = "veth01234567";
  wanted.nics = {a_nic("a", "")};
  wanted.nics[0].host_name = "inc666a012345";  // the server names them in another way now
  name_nics(wanted.nics, there.nics);
  BOOST_TEST(wanted.nics[0].host_name == "veth01234567");
  wanted.nics[0].host_name = "lan0";
  name_nics(wanted.nics, there.nics);
  BOOST_TEST(wanted.nics[0].host_name == "lan0");
}

BOOST_AUTO_TEST_CASE(rates_of_devices) {
  BOOST_TEST(*bit_rate("100Mbit") == 100'000'000u);
  BOOST_TEST(*bit_rate("1Kibit") == 1024u);
  BOOST_TEST(*bit_rate("7bit") == 7u);
  for (const char* bad : {"", "100", "100MB", "bit", "0bit", "fastbit"})
    BOOST_TEST(!bit_rate(bad), bad);
  for (const auto& [text, rate] :
       {std::pair{"", 0u}, {"0", 0u}, {"500", 512'000u}, {"2M", 2u << 20}, {"2MB", 2'000'000u}})
    BOOST_TEST(copy_rate(text).value_or(1) == rate, text);
  for (const char* bad : {"fast", "-1", "M", "2X"}) BOOST_TEST(!copy_rate(bad), bad);
  BOOST_TEST(disk_rate_of("30MB")->bytes == 30'000'000u);
  BOOST_TEST(disk_rate_of("500iops")->operations == 500u);
  for (const char* bad : {"", "0", "iops", "much"}) BOOST_TEST(!disk_rate_of(bad), bad);
  const auto all = disk_limits("254:0", *disk_rate_of("30MB"), {});
  BOOST_TEST(all.size() == 4u);
  BOOST_TEST(all[0].v1.value == "254:0 30000000");
  BOOST_TEST(all[0].v2.value == "254:0 rbps=30000000");
  BOOST_TEST((all[0].is_set && !all[1].is_set && !all[2].is_set));
  BOOST_TEST(all[2].v2.value == "254:0 wbps=max");
}

/// As systemd: it reads the signal that it blocks, and ends in order.
BOOST_AUTO_TEST_CASE(an_init_is_asked_to_end_by_the_signal_that_it_reads) {
  sigset_t halt;
  sigset_t before;
  sigemptyset(&halt);
  sigaddset(&halt, SIGRTMIN + 3);
  ::sigprocmask(SIG_BLOCK, &halt, &before);
  const int asked = ::signalfd(-1, &halt, SFD_CLOEXEC);
  const auto init = ::fork();
  signalfd_siginfo how_asked{};
  if (init == 0) ::_exit(::read(asked, &how_asked, sizeof how_asked) == sizeof how_asked ? 7 : 1);
  ::close(asked);
  ::sigprocmask(SIG_SETMASK, &before, nullptr);
  const auto mark = mark_of(init);
  BOOST_REQUIRE(mark.has_value());
  BOOST_TEST(end_running("/nowhere", {{"i1", *mark, *mark}}).ok());
  int how = 0;
  BOOST_REQUIRE(::waitpid(init, &how, 0) == init);
  BOOST_TEST((WIFEXITED(how) && WEXITSTATUS(how) == 7));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_CASE(users_of_the_server_that_are_others_inside) {
  const auto map = [](const char* text, bool of_users) {
    const auto all = read_shared_ids(text);
    return all ? mount_map(*all, of_users, 1000000, 65536) : all.error().detail;
  };
  BOOST_TEST(map("", true) == "1000000 1000000 65536\n");
  BOOST_TEST(map("both 1000 0", true) == "1000 1000000 1\n1000001 1000001 65535\n");
  BOOST_TEST(map("gid 1000 0", true) == "1000000 1000000 65536\n");
  BOOST_TEST(map("uid 50-51 500-501\n\ngid 7 7\n", true) ==
             "50 1000500 2\n1000000 1000000 500\n1000502 1000502 65034\n");
  // One of its own that is another inside.
  BOOST_TEST(map("both 1000005 7", false) ==
             "1000005 1000007 1\n1000000 1000000 5\n1000006 1000006 1\n1000008 1000008 65528\n");
  for (const char* bad : {"both 1", "both 1 2 3", "all 1 1", "uid 1-3 1-2", "uid 3-1 1-3",
                          "uid x 1", "uid 1 4294967296", "both 1 1\nuid 2 1", "uid -1 0", "\n"})
    BOOST_TEST(!read_shared_ids(bad).ok(), bad);
}

BOOST_AUTO_TEST_CASE(ids_that_no_other_container_has) {
  const id_range shared{1000000, 400000};
  const auto chosen = [&](range_wish wish, id_range before, std::vector<id_range> taken) {
    const auto own = choose_range(wish, shared, before, std::move(taken));
    return own ? std::to_string(own->base) + "+" + std::to_string(own->count) : "none";
  };
  const range_wish usual;
  BOOST_TEST(chosen(usual, {}, {}) == "1065536+65536");
  BOOST_TEST(chosen(usual, {}, {{1131072, 65536}, {1065536, 65536}}) == "1196608+65536");
  BOOST_TEST(chosen(usual, {}, {{1131072, 65536}}) == "1065536+65536");
  BOOST_TEST(chosen({100000, {}}, {}, {{1131072, 65536}}) == "1196608+100000");
  BOOST_TEST(chosen({1, {}}, {}, {{1065536, 65536}, {1065536, 10}}) == "1131072+1");
  // It keeps what it had as long as that is right.
  BOOST_TEST(chosen(usual, {1200000, 65536}, {{1065536, 65536}}) == "1200000+65536");
  for (const id_range wrong : {id_range{1200000, 10}, {1012345, 65536}, {1399999, 65536}})
    BOOST_TEST(chosen(usual, wrong, {}) == "1065536+65536");
  BOOST_TEST(chosen(usual, {1100000, 65536}, {{1131072, 65536}}) == "1065536+65536");
  // Where it is wished, whoever else is there; never those of the server's own users.
  BOOST_TEST(chosen({110000, 1012345}, {}, {{1065536, 65536}}) == "1012345+110000");
  for (const range_wish far : {range_wish{65536, 0}, {65536, 1400000}, {400001, {}}, {334465, {}}})
    BOOST_TEST(chosen(far, {}, {}) == "none");
  BOOST_TEST(choose_range(usual, {1000000, 65536}, {}, {}).error().detail ==
             "Not enough uid/gid available for the container: it needs 65536 isolated IDs; "
             "/etc/subuid and /etc/subgid give root 65536 IDs starting at 1000000");
}

BOOST_AUTO_TEST_CASE(directory_of_a_subordinate_user_has_the_whole_range_that_root_was_granted,
  *boost::unit_test::precondition([](auto) { return ::geteuid() == 0 && granted_range("root").ok(); })) {
  std::string directory = std::filesystem::temp_directory_path() / "muster-test-XXXXXX";
  BOOST_REQUIRE(::mkdtemp(directory.data()));
  const auto granted = *granted_range("root");
  BOOST_TEST(::chown(directory.c_str(), granted.base + 33, granted.base) == 0);
  BOOST_TEST((ids_on_disk(directory) == granted));
  ::rmdir(directory.c_str());
}

BOOST_AUTO_TEST_CASE(files_that_lie_by_other_ids) {
  const id_range shared{1000000, 400000};
  BOOST_TEST((range_on_disk(0, shared) == id_range{}));
  BOOST_TEST((range_on_disk(33, shared) == id_range{}));  // a container can give its root away
  BOOST_TEST((range_on_disk(1000000, shared) == shared));
  BOOST_TEST((range_on_disk(1000033, shared) == shared));
  BOOST_TEST((range_on_disk(100000, shared) == id_range{100000, 65536}));
  const id_range own{1065536, 65536};
  BOOST_TEST(shifting(shared, own) == "1000000 1065536 65536\n");
  BOOST_TEST(shifting({}, own) == "0 1065536 65536\n");
  BOOST_TEST(shifting(shared, {}) == "1000000 0 400000\n");
  BOOST_TEST(shifting_with_root(shared, own) == "1000000 1065536 65536\n0 0 1\n");
  BOOST_TEST(shifting_with_root({}, own) == "0 1065536 65536\n65536 0 1\n");
  BOOST_TEST(shifting_with_root(shared, {}) == "1000000 0 400000\n0 400000 1\n");
}

BOOST_AUTO_TEST_CASE(oom_kill_counts_only_for_its_own_cgroup_and_victim) {
  const std::string record =
      "6,901,21487374006,-;oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=container,mems_allowed=0,"
      "oom_memcg=/muster/n1/i91/container,task_memcg=/muster/n1/i91/container,task=sh,pid=7,pid=583,uid=1000000\n";
  BOOST_TEST(muster::instances::is_oom_kill(record, "muster/n1/i91", 583));
  BOOST_TEST(muster::instances::is_oom_kill(record, "muster/n1/i91", 0));
  BOOST_TEST(!muster::instances::is_oom_kill(record, "muster/n1/i91", 7));
  BOOST_TEST(!muster::instances::is_oom_kill(record, "muster/n1/i9", 583));
}
