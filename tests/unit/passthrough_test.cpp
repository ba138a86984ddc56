#include "actors/scheduler/device_placement.hpp"
#include "actors/scheduler/wishes.hpp"
#include "actors/state/device_pool.hpp"
#include "tests/unit/network_world.hpp"

using namespace muster;

namespace {

/// A member with two GPUs, one of them with an audio function, a busy NIC and a USB device.
struct hardware_world : net_world {
  hardware_world() {
    device_report report{
        {},
        {{"gpu", "0000:01:00.0", "10de", "2204", "", "0", "1"},
         {"pci", "0000:01:00.1", "10de", "1aef", "", "", "1"},
         {"gpu", "0000:02:00.0", "10de", "2204", "", "1", "2"},
         {"pci", "0000:03:00.0", "8086", "1572", "", "", "3", "interface eth0 is up"},
         {"pci", "0000:03:00.1", "8086", "1572", "", "", "3"},
         {"pci", "0000:04:00.0", "1b36", "0011"},
         {"usb", "1-2", "0403", "6001", "A7", "001/004"}}};
    report.head.id = {1};
    must(report_host{report});
  }

  row_key add_user(const std::string& name, device_map devices, const char* type = machine_type) {
    instance row;
    row.head.project = {state.find(table::project, {}, "default")->value};
    row.name = row.uuid = name;
    row.type = type;
    row.owner = {1};
    row.status = instance_status::stopped;
    row.devices = std::move(devices);
    must(create_object{row});
    return key_of(*state.by_name<instance>(row.head.project, name));
  }

  /// Returns the claimed addresses, or the refusal.
  std::string start(const row_key& vm) {
    must(want_instance{vm, power::running, {}});
    if (const auto claimed = apply(claim_devices{vm, 1, false}); !claimed.done) {
      must(want_instance{vm, power::stopped, {}});
      return claimed.why.detail;
    }
    must(report_instance{vm, 1, instance_status::running, ""});
    const auto row = *state.row<instance>(vm.project, vm.id);
    std::string addresses;
    for (const auto& [address, name] : row.claims)
      addresses.append(name).append("=").append(address).append(" ");
    return addresses;
  }

  device_map any_gpu{{"g", {{"type", "gpu"}, {"vendorid", "10DE"}}}};
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(gpu_stays_claimed_until_its_vm_has_stopped, hardware_world) {
  const auto first = add_user("a", any_gpu);
  const auto third = add_user("c", any_gpu);
  BOOST_TEST(start(first) == "g=0000:01:00.0 ");
  BOOST_TEST(start(add_user("b", any_gpu)) == "g=0000:02:00.0 ");
  must(want_instance{first, power::stopped, {}});
  BOOST_TEST(start(third) ==
             "no free hardware for device \"g\": 0000:01:00.0 is in use by another instance, "
             "0000:02:00.0 is in use by another instance");
  must(report_instance{first, 1, instance_status::stopped, ""});
  BOOST_TEST(start(third) == "g=0000:01:00.0 ");
}

BOOST_FIXTURE_TEST_CASE(refusal_of_a_pci_device_names_the_reason, hardware_world) {
  start(add_user("holder", any_gpu));
  std::string name = "v";
  for (const auto& [address, reason] :
       string_map{{"01:00.1",
                   "shares its IOMMU group with 0000:01:00.0, which is in use by another instance"},
                  {"03:00.0", "is in use by the host (interface eth0 is up)"},
                  {"03:00.1", "with 0000:03:00.0, which is in use by the host"},
                  {"04:00.0", "is in no IOMMU group"},
                  {"05:00.0", "no hardware matches"}}) {
    const auto refusal =
        start(add_user(name += "x", {{"p", {{"type", "pci"}, {"address", address}}}}));
    BOOST_TEST(refusal.find(reason) != std::string::npos, refusal);
  }
}

BOOST_FIXTURE_TEST_CASE(device_with_an_address_chooses_before_a_device_without_one,
                        hardware_world) {
  any_gpu["h"] = {{"type", "gpu"}, {"pci", "0000:01:00.0"}};
  any_gpu["u"] = {{"type", "usb"}, {"busnum", "1"}, {"devnum", "4"}};
  any_gpu["optional"] = {{"type", "usb"}, {"serial", "a7"}};
  BOOST_TEST(start(add_user("a", any_gpu)) == "h=0000:01:00.0 g=0000:02:00.0 u=1-2 ");
}

BOOST_FIXTURE_TEST_CASE(vm_avoids_the_gpu_of_a_running_container, hardware_world) {
  must(want_instance{
      add_user("c", {{"g", {{"type", "gpu"}, {"id", "0"}}}}, "container"), power::running, {}});
  BOOST_TEST(start(add_user("a", any_gpu)) == "g=0000:02:00.0 ");
}

BOOST_FIXTURE_TEST_CASE(copy_of_a_running_vm_has_no_claims, hardware_world) {
  const auto source = add_user("a", any_gpu);
  start(source);
  auto copy = *state.row<instance>(source.project, source.id);
  copy.head.id = {};
  copy.name = copy.uuid = "b";
  must(create_object{copy});
  BOOST_TEST(state.by_name<instance>(source.project, "b")->claims.empty());
}

BOOST_FIXTURE_TEST_CASE(placement_needs_free_hardware_only_for_an_instance_that_will_start,
                        hardware_world) {
  start(add_user("a", any_gpu));
  start(add_user("b", any_gpu));
  scheduler::fleet members;
  members.set_hosts(scheduler::hosts_of(state, {member_id{1}}, {}));
  scheduler::placement_wish request;
  request.devices = {any_gpu, true};
  BOOST_TEST(scheduler::choose_with_devices(state, members, request, {}).chosen.value == 1U);
  request.will_start = true;
  const auto refused = scheduler::choose_with_devices(state, members, request, {});
  BOOST_TEST(!refused.chosen);
  BOOST_TEST(scheduler::told(refused).find("in use by another instance") != std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(restricted_project_needs_a_permission_for_each_type_of_hardware,
                        hardware_world) {
  for (const std::string allowed : {"gpu", "pci", "usb", "unix-hotplug"}) {
    project tenant;
    tenant.name = allowed;
    tenant.config = {{"restricted", "true"},
                     {"features.profiles", "true"},
                     {"restricted.devices." + allowed, "allow"}};
    must(create_object{tenant});
    for (const std::string type : {"gpu", "pci", "usb", "unix-hotplug"}) {
      profile with_device;
      with_device.head.project = {state.find(table::project, {}, allowed)->value};
      with_device.name = type;
      with_device.devices = {{"d", {{"type", type}}}};
      BOOST_TEST(apply(create_object{with_device}).done == (type == allowed),
                 type << " with " << allowed);
    }
  }
}
