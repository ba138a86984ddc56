#include "actors/host/limits/limit_text.hpp"
#include "actors/host/qemu/agent_channels.hpp"
#include "actors/host/qemu/changes.hpp"
#include "actors/host/qemu/command_line.hpp"
#include "actors/host/qemu/cpu_pinning.hpp"
#include "actors/scheduler/scheduler_core.hpp"
#include "tools/box/qemu/hotplug.hpp"
#include "tools/box/qemu/kvm_probe.hpp"

#include <boost/test/unit_test.hpp>

#include <future>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

using namespace muster;
using namespace muster::instances::vms;

namespace {

instances::virtual_machine a_machine(string_map config = {}) {
  instances::virtual_machine c;
  c.config = std::move(config);
  c.vm().drives = {parse_drive("root", {{"path", "/"}, {"pool", "default"}})};
  c.nics.push_back({"eth0", "", instances::nic_type::veth, "br0", "00:16:3e:00:00:01", "veth0"});
  instances::limit_text::assign_limits(c);
  return c;
}

constexpr host_facts with_kvm{true, false, 8, 16ULL << 30};

/// The host side (monitor) and the guest agent of a VM, connected by a socket pair in place of the
/// virtio port.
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
      monitor.poll_once(none, 0);
      for (const auto& word : agent.poll_once(none, 0)) {
        const auto ends = sockets();
        agent.add(word.channel, ends[0]);
        inside[word.channel] = ends[1];
      }
    }
  }
  int open(std::uint32_t channel) {
    const auto ends = sockets();
    monitor.send_frame(channels::kind::open, channel);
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

BOOST_AUTO_TEST_CASE(vm_firmware_and_cpu_model_are_derived_from_the_configuration) {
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

BOOST_AUTO_TEST_CASE(first_nic_gets_a_fixed_pci_slot_and_boot_priorities_set_the_boot_order) {
  auto c = a_machine();
  c.vm().drives.push_back(
      parse_drive("a", {{"pool", "default"}, {"source", "a"}, {"io.bus", "nvme"}}));
  c.vm().drives.push_back(parse_drive("cd", {{"source", "/x.iso"}}));
  c.vm().boot_priorities["cd"] = "10";
  auto all = plan_hardware(c, with_kvm, true).value();
  BOOST_TEST(all.devices["eth0"].slot == 5U);
  BOOST_TEST(all.devices["root"].slot == 0U);
  for (const auto& [name, boot] :
       {std::pair{"cd", 1U}, {"root", 2U}, {"a", 3U}, {"eth0", 0U}, {agent_part, 0U}})
    BOOST_TEST(all.devices[name].boot == boot, name);
  BOOST_TEST(matches_configuration(all, c, 0));
  c.vm().drives[0].size_bytes = 11ULL << 30;
  BOOST_TEST(!matches_configuration(all, c, 0));
}

BOOST_AUTO_TEST_CASE(guest_visible_device_changes_wait_for_a_restart_and_others_apply_live) {
  auto c = a_machine();
  const auto running = plan_hardware(c, with_kvm, true).value();
  c.vm().drives[0].cache = "none";
  c.nics[0].mtu = 1400;
  BOOST_TEST(matches_configuration(running, c, 0));
  BOOST_TEST(
      (pending_changes(running, c, 0) ==
       string_map{{"devices.eth0.mtu", at_next_start}, {"devices.root.io.cache", at_next_start}}));
  BOOST_TEST(live_move_obstacle(running, c).find("migration.stateful") != std::string::npos);
  c.nics[0].link = "br1";
  c.nics[0].filter = "a rule";
  BOOST_TEST(!matches_configuration(running, c, 0));
  auto applied = running;
  applied.devices["eth0"] =
      with_live_attributes(running.devices.at("eth0"), vm_devices_of(c).at("eth0"));
  BOOST_TEST(matches_configuration(applied, c, 0));
  BOOST_TEST(value_in(applied.devices["eth0"].attributes, "mtu").empty());
}

BOOST_AUTO_TEST_CASE(a_vm_started_by_an_earlier_release_has_no_pending_changes) {
  auto c = a_machine();
  c.vm().boot_priorities["root"] = "3";
  auto running = plan_hardware(c, with_kvm, true).value();
  for (auto& [name, one] : running.devices) one.attributes.erase("priority");
  BOOST_TEST(matches_configuration(running, c, 0));
  BOOST_TEST(pending_changes(running, c, 0).empty());
}

BOOST_AUTO_TEST_CASE(live_migration_is_refused_for_writable_host_files_and_nvme_disks) {
  const std::pair<string_map, const char*> all[]{
      {{{"source", "/x.iso"}}, ""},
      {{{"source", "/x.img"}, {"readonly", "true"}}, ""},
      {{{"source", "/x.img"}}, "writable file"},
      {{{"source", "/x.img"}, {"io.bus", "nvme"}}, "NVMe"}};
  for (const auto& [device, why] : all) {
    auto c = a_machine({{"migration.stateful", "true"}});
    c.vm().drives.push_back(parse_drive("more", device));
    const auto obstacle = live_move_obstacle(plan_hardware(c, with_kvm, true).value(), c);
    BOOST_TEST((*why == 0 ? obstacle.empty() : obstacle.find(why) != std::string::npos), obstacle);
  }
}

BOOST_AUTO_TEST_CASE(the_mtu_of_a_nic_is_a_json_number_as_qemu_10_requires) {
  auto c = a_machine();
  c.nics[0].mtu = 1442;
  const auto json = argument::object("", nic_device("eth0", vm_devices_of(c).at("eth0"), {})).json;
  BOOST_TEST(json.find(R"("host_mtu":1442)") != std::string::npos, json);
}

BOOST_AUTO_TEST_CASE(kvm_probe_uses_the_machine_type_and_cpu_model_of_the_real_vm) {
  const auto value_of = [](const std::vector<std::string>& words, const char* option) {
    return *std::next(std::find(words.begin(), words.end(), option));
  };
  for (const auto& config : {string_map{}, string_map{{"migration.stateful", "true"},
                                                      {"security.secureboot", "false"}}}) {
    const auto c = a_machine(config);
    const auto real = plan_hardware(c, with_kvm, true).value().base;
    for (const char* option : {"-machine", "-cpu", "-accel", "-sandbox"})
      BOOST_TEST(value_of(probe_arguments(real), option) ==
                 value_of(arguments_for(real, c), option));
  }
}

BOOST_AUTO_TEST_CASE(windows_gets_emulated_devices_hyper_v_and_local_time) {
  auto c = a_machine({{"image.os", "Windows Server"}});
  const auto planned = plan_hardware(c, with_kvm, true).value();
  BOOST_TEST(planned.devices.at("root").model().name == "sata");
  BOOST_TEST(planned.devices.at("eth0").model().name == "e1000");
  std::string line;
  for (const auto& word : arguments_for(planned.base, c)) line += word + " ";
  for (const char* part : {"host,hv-relaxed=on", "hv-stimer=on", "base=localtime", "usb-tablet"})
    BOOST_TEST(line.find(part) != line.npos, part);
  c.config["hardware.devices"] = "virtio";
  BOOST_TEST(vm_devices_of(c).at("root").model().name == "virtio-scsi");
  BOOST_TEST(pending_changes(planned, c, 0).at("devices.eth0.io.bus") == at_next_start);
}

BOOST_AUTO_TEST_CASE(a_cluster_with_old_members_builds_only_devices_that_they_know) {
  auto c = a_machine({{"image.os", "Windows"}});
  c.vm().has_old_members = true;
  c.vm().generation_id = "an id";
  for (const auto& word : arguments_for(plan_hardware(c, with_kvm, true).value().base, c))
    for (const char* part : {"xhci", "9p", "vmgenid", "qga", "memfd", "hv-"})
      BOOST_TEST(word.find(part) == word.npos, word);
}

BOOST_AUTO_TEST_CASE(a_vcpu_thread_is_pinned_and_released) {
  const auto [before, pinned, released, cpu] =
      std::async(std::launch::async, [] {
        ::prctl(PR_SET_NAME, "CPU 0/KVM");
        const auto pin = [](const std::set<std::uint64_t>& cpus) {
          return pin_vcpus(::getpid(), cpus) ? vcpu_affinities(::getpid()).at("0") : "failed";
        };
        const auto own = static_cast<std::uint64_t>(::sched_getcpu());
        return std::tuple{pin({}), pin({own, own + 1}), pin({1023}), own};
      }).get();
  BOOST_TEST(pinned == std::to_string(cpu));
  BOOST_TEST(released == before);
}

BOOST_AUTO_TEST_CASE(vms_are_placed_on_members_with_kvm) {
  std::vector<scheduler::host> hosts;
  for (const std::uint64_t n : {1U, 2U, 3U})
    hosts.push_back({{n}, "n" + std::to_string(n), "", "", "", {}, {}, true});
  scheduler::fleet members;
  members.set_hosts(hosts);
  scheduler::wish what;
  what.without_machines = {member_id{1}};
  what.emulating = {member_id{2}};
  BOOST_TEST(told(place(members, what)) ==
             "n3: the only remaining candidate; n1: cannot run virtual machines; n2: no KVM");
}

BOOST_AUTO_TEST_CASE(
    stalled_connection_to_the_vm_agent_does_not_block_other_connections_or_lose_data) {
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

BOOST_AUTO_TEST_CASE(agent_ignores_data_from_an_earlier_session) {
  both_ends ends;
  std::vector<pollfd> none;
  BOOST_TEST(::write(ends.open(1), "reboot", 6) == 6);
  for (int n = 0; n < 3; ++n) ends.monitor.poll_once(none, 0);
  BOOST_TEST(::write(ends.port[0], "mu\xf5\x01\x07\0\0\0\1\0\0\0\3\0\0\x30", 16) ==
             16);  // half a frame
  ends.agent.reset(9);
  ends.monitor.reset(9);
  BOOST_TEST(::write(ends.open(2), "word", 4) == 4);
  BOOST_TEST(ends.heard_inside(2) == "word");
  BOOST_TEST(!ends.inside.contains(1));
}

BOOST_AUTO_TEST_CASE(image_can_require_the_cloud_init_disk) {
  muster::instances::virtual_machine vm;
  vm.config["image.requirements.cdrom_cloud_init"] = "false";
  BOOST_TEST(!muster::instances::vms::wants_cloud_init(vm));
  vm.config["image.requirements.cdrom_cloud_init"] = "true";
  BOOST_TEST(muster::instances::vms::wants_cloud_init(vm));
}
