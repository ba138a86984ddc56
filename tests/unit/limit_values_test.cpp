#include "actors/host/limits/limit_text.hpp"
#include "actors/host/qemu/changes.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "schemas/box/requests.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <unistd.h>

namespace muster::instances::limit_values_test {

template <class Instance>
concept has_container_part = requires(const Instance& c) { c.if_container(); };
template <class Instance>
concept has_vm_part = requires(const Instance& c) { c.vm(); };
static_assert(has_container_part<container> && !has_container_part<virtual_machine>);
static_assert(has_vm_part<virtual_machine> && !has_vm_part<container>);
static_assert(!std::is_convertible_v<container, virtual_machine>);

container sent_to_muster_box(const container& c) {
  return std::get<box::start>(box::decode(box::encode(box::start{c})).value()).target;
}

virtual_machine throttled_vm() {
  virtual_machine c;
  c.vm().drives = {vms::parse_drive("root", {{"path", "/"},
                                             {"pool", "default"},
                                             {"limits.max", "10MB"},
                                             {"limits.write", "50iops"},
                                             {"limits.read.burst", "20MB"},
                                             {"limits.read.burst.length", "1m"}})};
  limit_text::assign_limits(c);
  return c;
}

BOOST_AUTO_TEST_CASE(container_limits_reach_muster_box_as_values) {
  container c;
  c.config = {{"limits.cpu", "0-1,5"},          {"limits.cpu.nodes", "1"},
              {"limits.cpu.priority", "0"},     {"limits.cpu.allowance", "25ms/50ms"},
              {"limits.disk.priority", "0"},    {"limits.memory.oom_priority", "-010"},
              {"limits.memory", "50%"},         {"limits.memory.enforce", "soft"},
              {"limits.memory.swap", "8GiB"},   {"limits.memory.swap.priority", "0"},
              {"limits.hugepages.2MB", "4MiB"}, {"limits.processes", "100"}};
  limit_text::assign_limits(c);
  const auto got = sent_to_muster_box(c);
  BOOST_TEST((got.limits ==
              process_limits{{{}, {0, 1, 5}, {1}, false, {100, 25'000, 50'000}, 0}, 0, -10}));
  BOOST_REQUIRE(got.if_container() != nullptr);
  BOOST_TEST((got.if_container()->limits ==
              container_limits{{50, true}, true, true, 8ULL << 30, 0, 100, {{"2MB", 4U << 20}}}));
}

BOOST_AUTO_TEST_CASE(vm_part_reaches_muster_box_as_values) {
  auto c = throttled_vm();
  c.config = {{"limits.cpu", "sockets=2,cores=3"},
              {"limits.memory", "6GiB"},
              {"limits.memory.hotplug", "8GiB"},
              {"limits.memory.hugepages", "true"}};
  c.vm().tpm = "tpm0";
  c.vm().host_devices["card"] = {{"kind", "pci"}};
  c.vm().has_old_members = true;
  limit_text::assign_limits(c);
  const auto got = sent_to_muster_box(c);
  BOOST_REQUIRE(got.if_vm() != nullptr);
  BOOST_TEST((*got.if_vm() == c.vm()));
  BOOST_TEST(
      (c.vm().limits == vm_limits{6, "sockets=2,cores=3", {6ULL << 30}, true, 8ULL << 30, true}));
  const auto& root = got.if_vm()->drives.at(0);
  BOOST_TEST((root.read == drive_throttle{{10'000'000, 0}, {20'000'000, 0}, 60}));
  BOOST_TEST((root.write == drive_throttle{{0, 50}}));
}

BOOST_AUTO_TEST_CASE(disk_devices_of_a_vm_reach_muster_box_as_values) {
  volume installer;
  installer.content = "iso";
  volume quorum;
  quorum.content = "block";
  quorum.config = {{"security.shared", "true"}};
  virtual_machine c;
  c.vm().drives = {
      vms::parse_drive("root",
                       {{"path", "/"}, {"pool", "p"}, {"size", "1001"}, {"size.state", "2GiB"}}),
      vms::parse_drive("installer", {{"pool", "p"}, {"source", "debian"}}, &installer),
      vms::parse_drive("file", {{"source", "/debian.iso"}}),
      vms::parse_drive("quorum", {{"pool", "p"}, {"source", "q.iso"}, {"readonly", "yes"}},
                       &quorum),
      vms::parse_drive("data", {{"source", "/srv"}, {"path", "/mnt"}}),
      vms::parse_drive("seed", {{"source", "cloud-init:config"}})};
  const virtual_machine got(sent_to_muster_box(c));
  const auto& drives = got.vm().drives;
  BOOST_REQUIRE((drives == c.vm().drives));
  const std::array kinds{drive_kind::root, drive_kind::cdrom, drive_kind::cdrom, drive_kind::disk,
                         drive_kind::share};
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    BOOST_TEST((drives[i].kind == kinds.at(i)), drives[i].device);
    BOOST_TEST(!drives[i].is_generated(), drives[i].device);
    BOOST_TEST(drives[i].is_shared == (i == 3), drives[i].device);
    BOOST_TEST(drives[i].is_read_only == (i == 3), drives[i].device);
  }
  BOOST_TEST(drives[5].is_generated());
  BOOST_TEST(drives[0].state_bytes_max == 2ULL << 30);
  BOOST_TEST(vms::root_disk_bytes(got.vm()) == 4096U);
  BOOST_TEST(vms::has_root_disk_size(got.vm()));
  BOOST_TEST(vms::root_disk_bytes(throttled_vm().vm()) == 10ULL << 30);
  BOOST_TEST(!vms::has_root_disk_size(throttled_vm().vm()));
}

BOOST_AUTO_TEST_CASE(default_parts_keep_their_kind_in_a_request) {
  BOOST_TEST((sent_to_muster_box(container{}).part == container{}.part));
  const auto got = sent_to_muster_box(virtual_machine{});
  BOOST_REQUIRE(got.is_machine());
  BOOST_TEST((*got.if_vm() == vm_part{}));
}

BOOST_AUTO_TEST_CASE(number_of_vcpus_does_not_restrict_the_host_cpus) {
  virtual_machine c;
  c.config = {{"limits.cpu", "2"}};
  limit_text::assign_limits(c);
  BOOST_TEST(c.vm().limits.cpus == 2U);
  BOOST_TEST((c.limits == process_limits{}));
}

BOOST_AUTO_TEST_CASE(invalid_limit_text_is_rejected) {
  for (const char* text : {"", "much", "0%", "101%", "-1"})
    BOOST_TEST(!limit_text::parse_memory(text), text);
  for (const char* text : {"", "50", "101%", "0ms/100ms", "25ms/0ms", "25ms", "1s/2s"})
    BOOST_TEST(!limit_text::parse_allowance(text), text);
}

BOOST_AUTO_TEST_CASE(invalid_limits_in_a_record_count_as_unset) {
  string_map config;
  for (const char* key : {"cpu", "cpu.nodes", "cpu.allowance", "cpu.priority", "memory",
                          "memory.swap", "memory.hotplug", "processes", "hugepages.2MB"})
    config[std::string("limits.") + key] = "much";
  BOOST_TEST((limit_text::parse_cpu_limits(config) == cpu_limits{}));
  BOOST_TEST((limit_text::parse_container_limits(config) == container_limits{}));
  BOOST_TEST((limit_text::parse_vm_limits(config) == vm_limits{}));
}

BOOST_AUTO_TEST_CASE(hardware_file_keeps_drive_limits_as_they_were_spelled) {
  const auto c = throttled_vm();
  const auto planned = vms::plan_hardware(c, {}, false).value();
  const auto& root = planned.devices.at("root");
  BOOST_TEST((root.limits == string_map{{"read", "10MB"},
                                        {"write", "50iops"},
                                        {"read.burst", "20MB"},
                                        {"read.burst.length", "1m"},
                                        {"size", "10737418240"}}));
  BOOST_TEST(root.reads.burst_seconds == 60U);
  const auto directory =
      std::filesystem::temp_directory_path() / ("muster-limits-" + std::to_string(::getpid()));
  std::filesystem::create_directories(directory);
  BOOST_TEST(vms::store_hardware(directory, planned).ok());
  const auto loaded = vms::load_hardware(directory);
  std::filesystem::remove_all(directory);
  BOOST_REQUIRE(loaded.ok());
  BOOST_TEST((loaded->devices.at("root") == root));
  BOOST_TEST(vms::matches_configuration(*loaded, c, 0));
}

}  // namespace muster::instances::limit_values_test
