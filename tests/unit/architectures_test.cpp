#include "schemas/basic/architectures.hpp"

#include "actors/scheduler/architecture_rules.hpp"
#include "actors/scheduler/scheduler_core.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using names = std::vector<std::string>;

namespace {

member member_of(const std::string& architecture) {
  member m;
  m.name = "n1";
  m.architecture = architecture;
  return m;
}

instance instance_of(const std::string& architecture) {
  instance i;
  i.name = "web";
  i.architecture = architecture;
  return i;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(architecture_rules)

BOOST_AUTO_TEST_CASE(a_host_runs_its_own_architecture_and_the_matching_32_bit_architectures) {
  BOOST_TEST(architectures::can_run("aarch64", "aarch64"));
  BOOST_TEST(architectures::can_run("aarch64", "armv7l"));
  BOOST_TEST(architectures::can_run("aarch64", ""));
  BOOST_TEST(!architectures::can_run("aarch64", "i686"));
  BOOST_TEST(!architectures::can_run("i686", "x86_64"));
}

BOOST_AUTO_TEST_CASE(debian_architecture_names_are_converted_to_kernel_names) {
  BOOST_TEST(architectures::kernel_name("arm64") == "aarch64");
  BOOST_TEST(architectures::kernel_name("riscv64") == "riscv64");
}

BOOST_AUTO_TEST_CASE(architecture_mismatch_error_names_both_architectures) {
  const auto refused = scheduler::check_architecture(instance_of("x86_64"), member_of("aarch64"));
  BOOST_REQUIRE(!refused);
  BOOST_TEST(refused.error().detail.starts_with(
      R"(Cluster member "n1" (aarch64) cannot run the instance "web" with architecture x86_64)"));
}

BOOST_AUTO_TEST_CASE(a_virtual_machine_is_refused_on_aarch64_even_with_an_aarch64_image) {
  auto vm = instance_of("aarch64");
  vm.type = machine_type;
  const auto refused = scheduler::check_architecture(vm, member_of("aarch64"));
  BOOST_REQUIRE(!refused);
  BOOST_TEST(refused.error().detail.ends_with("virtual machines run on x86_64 only"));
}

BOOST_AUTO_TEST_CASE(image_alias_is_resolved_for_the_architectures_of_all_members_if_no_target_is_given) {
  const std::vector ranked{member_of("aarch64"), member_of("x86_64"), member_of("aarch64")};
  BOOST_TEST(scheduler::image_architectures(ranked, {}, "") == (names{"aarch64", "x86_64"}));
  BOOST_TEST(scheduler::image_architectures(ranked, {}, "x86_64") == names{"x86_64"});
}

BOOST_AUTO_TEST_CASE(configured_default_architecture_is_ignored_if_the_target_member_cannot_run_it) {
  const std::vector ranked{member_of("aarch64"), member_of("x86_64")};
  BOOST_TEST(scheduler::image_architectures(ranked, ranked[1], "") == names{"x86_64"});
  BOOST_TEST(scheduler::image_architectures(ranked, ranked[1], "aarch64") == names{"x86_64"});
  BOOST_TEST(scheduler::image_architectures(ranked, ranked[1], "i686") == names{"i686"});
}

BOOST_AUTO_TEST_CASE(member_without_a_32_bit_mode_is_not_chosen_for_a_32_bit_instance) {
  scheduler::host only;
  only.id = {1};
  only.name = "n1";
  only.architecture = "aarch64";
  only.is_online = true;
  scheduler::fleet members;
  members.set_hosts({only});
  scheduler::wish asked;
  asked.architecture = "armv7l";
  BOOST_CHECK(scheduler::place(members, asked).chosen);
  asked.without_machines = {only.id};
  BOOST_TEST(scheduler::told(scheduler::place(members, asked)) == "n1: architecture");
}

BOOST_AUTO_TEST_SUITE_END()
