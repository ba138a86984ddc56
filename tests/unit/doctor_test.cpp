#include "tools/doctor/findings.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::doctor;

namespace {

/// Returns the facts of a host on which every check passes.
facts healthy() {
  facts seen;
  seen.is_root = true;
  seen.kernel = {"6.1.0-18-amd64", "x86_64"};
  seen.kernel.on_disk.emplace();
  for (const auto& feature : kernel_features()) seen.kernel.on_disk->insert(feature.module);
  seen.kernel.sysctls = {{"user.max_user_namespaces", "1000"}};
  seen.kernel.user_namespace = seen.kernel.kvm = {attempt::outcome::worked};
  seen.kernel.kvm_mode = 0660;
  seen.ids.granted = 65536;
  seen.cgroups = {2, {"cpu", "cpuset", "io", "memory", "pids"}};
  seen.apparmor = {true, true, true};
  seen.is_clock_synchronised = true;
  seen.pools = {{"fast", "btrfs", "/pool", "", true, true, 30, {attempt::outcome::worked}}};
  seen.cluster.daemon = daemon_state::running;
  seen.cluster.port = {"10.0.0.1:8443", port_facts::state::served};
  seen.cluster.peers = {
      {"n2", "10.0.0.2:8443", "8443", ok(), false, clock_offset{0, 500}, 1500U, 1500U}};
  seen.cluster.overlays = {{"lan", "default", 1430}};
  seen.cluster.are_tunnels_probed = true;
  return seen;
}

findings evaluate(const facts& seen) {
  auto all = evaluate_host(seen);
  for (auto& one : evaluate_cluster(seen)) all.push_back(std::move(one));
  return all;
}

finding finding_of(const facts& seen, const std::string& check) {
  for (const auto& one : evaluate(seen))
    if (one.check == check) return one;
  throw std::runtime_error("no finding for " + check);
}

std::string level_of(const facts& seen, const std::string& check) {
  return name_of(finding_of(seen, check).severity);
}

struct healthy_host {
  facts seen = healthy();
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(doctor_findings, healthy_host)

BOOST_AUTO_TEST_CASE(a_healthy_member_passes_every_check) {
  for (const auto& one : evaluate(seen)) BOOST_TEST(name_of(one.severity) == "ok", one.check);
}

BOOST_AUTO_TEST_CASE(the_exit_code_follows_the_worst_finding) {
  BOOST_TEST(exit_code({{level::note, "a", ""}, {level::unchecked, "b", ""}}) == 0);
  BOOST_TEST(exit_code({{level::warning, "a", ""}, {level::ok, "b", ""}}) == 1);
  BOOST_TEST(exit_code({{level::warning, "a", ""}, {level::error, "b", ""}}) == 2);
}

BOOST_AUTO_TEST_CASE(a_kernel_without_mount_setattr_is_an_error) {
  seen.kernel.release = "5.10.0-28-amd64";
  BOOST_TEST(level_of(seen, "kernel.version") == "error");
}

BOOST_AUTO_TEST_CASE(a_missing_module_is_an_error_only_if_it_is_required) {
  seen.kernel.on_disk->clear();
  BOOST_TEST(level_of(seen, "kernel.vxlan") == "error");
  BOOST_TEST(level_of(seen, "kernel.8021q") == "note");
}

BOOST_AUTO_TEST_CASE(
    unloaded_kernel_module_is_reported_as_unchecked_if_the_kernel_has_no_module_list) {
  seen.kernel.on_disk.reset();
  seen.kernel.loaded = {"veth"};
  BOOST_TEST(level_of(seen, "kernel.vxlan") == "unchecked");
  BOOST_TEST(level_of(seen, "kernel.veth") == "ok");
}

BOOST_AUTO_TEST_CASE(module_whose_loading_is_forbidden_is_an_error) {
  seen.kernel.load_errors["veth"] = "install /bin/false";
  BOOST_TEST(level_of(seen, "kernel.veth") == "error");
  seen.kernel.sysctls["kernel.modules_disabled"] = "1";
  BOOST_TEST(level_of(seen, "kernel.vxlan") == "error");
}

BOOST_AUTO_TEST_CASE(a_refused_user_namespace_is_an_error_for_root_and_unchecked_for_others) {
  seen.kernel.user_namespace = {attempt::outcome::failed, "Operation not permitted"};
  BOOST_TEST(level_of(seen, "kernel.user-namespaces") == "error");
  seen.is_root = false;
  BOOST_TEST(level_of(seen, "kernel.user-namespaces") == "unchecked");
}

BOOST_AUTO_TEST_CASE(
    ubuntu_user_namespace_restriction_is_only_informational_because_root_is_exempt) {
  seen.kernel.sysctls["kernel.apparmor_restrict_unprivileged_userns"] = "1";
  BOOST_TEST(level_of(seen, "kernel.apparmor_restrict_unprivileged_userns") == "note");
  seen.apparmor.is_userns_profile_loaded = true;
  BOOST_TEST(level_of(seen, "kernel.apparmor_restrict_unprivileged_userns") == "ok");
}

BOOST_AUTO_TEST_CASE(
    apparmor_is_unchecked_if_its_profiles_are_unreadable_and_warns_if_one_is_missing) {
  seen.apparmor.is_profile_loaded.reset();
  BOOST_TEST(level_of(seen, "apparmor") == "unchecked");
  seen.apparmor.is_profile_loaded = false;
  BOOST_TEST(level_of(seen, "apparmor") == "warning");
}

BOOST_AUTO_TEST_CASE(proposed_subordinate_ids_begin_after_those_of_other_users) {
  seen.ids = {std::string("ann:2000000:65536"), std::string{}, 0};
  BOOST_TEST(finding_of(seen, "subordinate-ids").fix ==
             "echo >> /etc/subuid && echo root:2065536:1000000000 >> /etc/subuid && "
             "echo root:2065536:1000000000 >> /etc/subgid");
}

BOOST_AUTO_TEST_CASE(proposed_subordinate_ids_are_free_and_fit_into_32_bits) {
  seen.ids = {std::string("root:1000000:65536\n"), std::string("ann:1000000:65536\n"), 0};
  BOOST_TEST(finding_of(seen, "subordinate-ids").fix ==
             "sed -i '1i root:1065536:1000000000' /etc/subuid && "
             "echo root:1065536:1000000000 >> /etc/subgid");
  seen.ids = {std::string("ann:4000000000:65536\n"), std::string{}, 0};
  BOOST_TEST(finding_of(seen, "subordinate-ids").fix.starts_with("echo root:1000000:1000000000 "));
}

BOOST_AUTO_TEST_CASE(subordinate_ids_that_overlap_the_host_or_another_user_are_a_warning) {
  for (const std::string text : {"root:0:65536\n", "root:100000:65536\nann:100000:65536\n"}) {
    seen.ids = {text, text, 65536};
    BOOST_TEST(level_of(seen, "subordinate-ids") == "warning", text);
  }
}

BOOST_AUTO_TEST_CASE(proposed_fix_makes_subordinate_group_ids_match_the_user_ids) {
  seen.ids = {std::string("root:500000:65536\n"), std::string{}, 0};
  BOOST_TEST(finding_of(seen, "subordinate-ids").fix == "echo root:500000:65536 >> /etc/subgid");
  seen.ids.subgid = std::string("root:900000:65536\n");
  BOOST_TEST(finding_of(seen, "subordinate-ids").fix ==
             "sed -i '1i root:500000:65536' /etc/subgid");
}

BOOST_AUTO_TEST_CASE(a_missing_cgroup_controller_is_named_in_the_fix) {
  seen.cgroups.controllers.erase("memory");
  BOOST_TEST(finding_of(seen, "cgroups").fix.find("cgroup_enable=memory") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(versions_are_found_in_the_output_of_programs) {
  BOOST_TEST(version_in("ip utility, iproute2-6.1.0, libbpf 1.1.2") == "6.1.0");
  BOOST_TEST(version_in("nftables v1.0.6 (Lester Gooch #5)") == "1.0.6");
  BOOST_TEST(version_in("sqfs2tar (squashfs-tools-ng) 1.2.0\nmore 3.4") == "1.2.0");
  BOOST_TEST(version_in("ping from iputils 20221126") == "20221126");
  BOOST_TEST(version_in("usage").empty());
}

BOOST_AUTO_TEST_CASE(qemu_is_not_required_on_aarch64) {
  for (const auto& one : programs_for("aarch64")) BOOST_TEST(one.purpose != "virtual machines");
}

BOOST_AUTO_TEST_CASE(pool_is_flagged_if_its_file_system_is_unsuited_to_replicas) {
  auto& pool = seen.pools.front();
  pool.shares_blocks = false;
  BOOST_TEST(level_of(seen, "pool.fast.replicas") == "note");
  pool.timestamps_show_all_writes = false;
  BOOST_TEST(level_of(seen, "pool.fast.replicas") == "warning");
  pool.error = "Permission denied";
  BOOST_TEST(level_of(seen, "pool.fast.replicas") == "unchecked");
}

BOOST_AUTO_TEST_CASE(command_that_creates_a_better_pool_leaves_out_the_witnesses) {
  seen.pools.front().driver = "dir";
  seen.pools.front().shares_blocks = false;
  seen.cluster.is_clustered = true;
  seen.cluster.other_witnesses = {"w1"};
  BOOST_TEST(
      finding_of(seen, "pool.fast.replicas").fix.contains("cut -d, -f1 | grep -vxFe w1); do"));
}

BOOST_AUTO_TEST_CASE(clock_offset_is_reported_only_beyond_the_uncertainty_of_its_measurement) {
  seen.cluster.peers.front().clock = {-6000, 2000};
  BOOST_TEST(level_of(seen, "member.n2.clock") == "unchecked");
  seen.cluster.peers.front().clock = {-60'000, 2000};
  BOOST_TEST(finding_of(seen, "member.n2.clock").message == "its clock is 60 s behind");
}

BOOST_AUTO_TEST_CASE(small_path_mtu_yields_a_fix_with_an_mtu_that_fits_each_network) {
  seen.cluster.peers.front().path_mtu = 1440U;
  seen.cluster.overlays = {{"small", "default", 1330}, {"secret", "a;b", 1350, true}};
  BOOST_TEST(finding_of(seen, "member.n2.mtu").fix ==
             "incus network set secret bridge.mtu=1290 --project 'a;b'");
  seen.cluster.peers.front().path_mtu = 1400U;  // bridge.mtu=1250 would be refused
  BOOST_TEST(finding_of(seen, "member.n2.mtu").fix.starts_with("ip link set INTERFACE mtu 1430 "));
}

BOOST_AUTO_TEST_CASE(mtu_is_unchecked_without_ping_unless_the_route_mtu_is_too_small) {
  seen.cluster.peers.front().path_mtu = fail(errc::refused, "ping is missing");
  BOOST_TEST(level_of(seen, "member.n2.mtu") == "unchecked");
  seen.cluster.peers.front().route_mtu = 1400;
  BOOST_TEST(level_of(seen, "member.n2.mtu") == "warning");
}

BOOST_AUTO_TEST_CASE(tunnel_check_reports_the_probe_results_of_musterd) {
  seen.cluster.are_tunnels_probed = false;
  BOOST_TEST(level_of(seen, "tunnels") == "unchecked");
  seen.cluster.tunnel_warnings = {"no UDP response from 10.0.0.2, port 8444: a firewall"};
  BOOST_TEST(finding_of(seen, "tunnels")
                 .fix.starts_with("nft insert rule inet filter input udp dport 8444 accept"));
}

BOOST_AUTO_TEST_CASE(busy_port_is_reported_as_unchecked_if_musterd_is_inaccessible) {
  seen.cluster.port.tcp = port_facts::state::in_use;
  seen.cluster.daemon = daemon_state::inaccessible;
  BOOST_TEST(level_of(seen, "port.tcp") == "unchecked");
}

BOOST_AUTO_TEST_SUITE_END()
