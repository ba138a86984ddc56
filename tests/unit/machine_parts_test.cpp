#include "actors/instances/machines/agent/channels.hpp"
#include "actors/instances/machines/hardware.hpp"
#include "actors/scheduler/scheduler_core.hpp"

#include <boost/test/unit_test.hpp>

#include <sys/socket.h>
#include <unistd.h>

using namespace muster;
using namespace muster::instances::machines;

namespace {

instances::container a_machine(string_map config = {}) {
  instances::container c;
  c.config = std::move(config);
  c.drives["root"] = {{"path", "/"}, {"pool", "default"}};
  c.nics.push_back({"eth0", "", "veth", "br0", "00:16:3e:00:00:01", "veth0"});
  return c;
}

constexpr host_facts with_kvm{true, false, 8, 16ULL << 30};

/// A monitor and an agent, with a port between them.
struct both_ends {
  both_ends() {
    agent.reset(7);
    monitor.reset(7);
  }
  static std::array<int, 2> sockets() {
    std::array<int, 2> ends{};
    ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data());
    return ends;
  }
  void turn() {
    std::vector<pollfd> none;
    for (int n = 0; n < 100; ++n) {
      monitor.turn(none, 0);
      for (const auto& word : agent.turn(none, 0)) {
        const auto ends = sockets();
        agent.add(word.channel, ends[0]);
        inside[word.channel] = ends[1];
      }
    }
  }
  int open(std::uint32_t channel) {
    const auto ends = sockets();
    monitor.say(channels::kind::open, channel);
    monitor.add(channel, ends[0]);
    return ends[1];
  }
  std::string heard_inside(std::uint32_t channel) {
    std::string all;
    std::string part(1U << 16, '\0');
    for (ssize_t n = 0; turn(), (n = ::read(inside.at(channel), part.data(), part.size())) > 0;)
      all.append(part, 0, static_cast<std::size_t>(n));
    return all;
  }

  std::array<int, 2> port = sockets();
  channels monitor{port[0]};
  channels agent{port[1]};
  std::map<std::uint32_t, int> inside;
};

}  // namespace

BOOST_AUTO_TEST_CASE(firmware_and_processor_follow_from_keys) {
  const std::tuple<string_map, std::string> all[]{
      {string_map{}, "secure host"},
      {{{"security.secureboot", "false"}, {"migration.stateful", "true"}},
       "uefi Westmere,enforce=on"},
      {{{"security.csm", "true"}}, "bios host"},
      {{{"raw.qemu", "-kernel '/a b'"}}, "bios host"},
      {{{"raw.qemu", "-name 'a"}}, ""},
      {{{"security.csm", "true"}, {"security.secureboot", "true"}}, ""},
      {{{"image.requirements.secureboot", "false"}}, ""}};
  for (const auto& [config, wanted] : all) {
    const auto planned = plan_hardware(a_machine(config), with_kvm, true);
    BOOST_TEST((planned ? planned->base.firmware + " " + planned->base.processor : "") == wanted);
  }
}

BOOST_AUTO_TEST_CASE(the_first_interface_keeps_its_port_and_priorities_order_the_boot) {
  auto c = a_machine();
  c.drives["a"] = {{"pool", "default"}, {"source", "a"}, {"io.bus", "nvme"}};
  c.drives["cd"] = {{"source", "/x.iso"}};
  c.boot_priorities["cd"] = "10";
  auto all = plan_hardware(c, with_kvm, true).value();
  BOOST_TEST(all.parts["eth0"].slot == 5U);
  BOOST_TEST(all.parts["root"].slot == 0U);
  for (const auto& [name, boot] :
       {std::pair{"cd", 1U}, {"root", 2U}, {"a", 3U}, {"eth0", 0U}, {agent_part, 0U}})
    BOOST_TEST(all.parts[name].boot == boot, name);
  BOOST_TEST(is_fit(all, c, 0));
  c.drives["root"]["size"] = "11GiB";
  BOOST_TEST(!is_fit(all, c, 0));
}

BOOST_AUTO_TEST_CASE(machines_go_to_members_with_kvm) {
  std::vector<scheduler::host> hosts;
  for (const std::uint64_t n : {1U, 2U, 3U})
    hosts.push_back({{n}, "n" + std::to_string(n), "", "", "", {}, {}, true});
  scheduler::fleet members;
  members.set_hosts(hosts);
  scheduler::wish what;
  what.without_machines = {member_id{1}};
  what.emulating = {member_id{2}};
  BOOST_TEST(told(place(members, what)) ==
             "n3: the only one left; n1: runs no virtual machines; n2: no KVM");
}

BOOST_AUTO_TEST_CASE(a_connection_that_takes_nothing_holds_up_no_other_and_loses_nothing) {
  both_ends ends;
  const int deaf = ends.open(1);
  const std::string piece(1U << 16, 'x');
  std::size_t sent = 0;
  for (ssize_t n = 0; ends.turn(), (n = ::write(deaf, piece.data(), piece.size())) > 0;)
    sent += static_cast<std::size_t>(n);
  BOOST_TEST(sent < 4U << 20);
  BOOST_TEST(::write(ends.open(2), "word", 4) == 4);
  BOOST_TEST(ends.heard_inside(2) == "word");
  ::close(deaf);
  BOOST_TEST(ends.heard_inside(1).size() == sent);
}

BOOST_AUTO_TEST_CASE(what_an_earlier_session_has_left_in_the_port_is_not_done) {
  both_ends ends;
  std::vector<pollfd> none;
  BOOST_TEST(::write(ends.open(1), "reboot", 6) == 6);
  for (int n = 0; n < 3; ++n) ends.monitor.turn(none, 0);
  BOOST_TEST(::write(ends.port[0], "mu\xf5\x01\x07\0\0\0\1\0\0\0\3\0\0\x30", 16) ==
             16);  // half a frame
  ends.agent.reset(9);
  ends.monitor.reset(9);
  BOOST_TEST(::write(ends.open(2), "word", 4) == 4);
  BOOST_TEST(ends.heard_inside(2) == "word");
  BOOST_TEST(!ends.inside.contains(1));
}
