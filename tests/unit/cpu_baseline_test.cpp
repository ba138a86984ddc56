// The flags are those that QEMU reported with KVM on real servers, as recorded by the libvirt
// project for its tests (tests/cputestdata), without KVM's paravirtual flags. The flags that each
// model lacks are computed from them and from the model definitions of QEMU 7.2.
#include "actors/instances/cpu_probe_cache.hpp"
#include "actors/host/qemu/cpu_baseline.hpp"

#include "schemas/basic/units.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::instances::vms;

namespace {

host_cpu recorded_cpu(const char* vendor, const std::string& own_flags, string_map models) {
  return {vendor,
          units::words("abm, aes, apic, arat, avx, avx2, bmi1, bmi2, clflush, cmov, cx16, cx8, de, "
                       "f16c, fma, fpu, fsgsbase, fxsr, hypervisor, lahf-lm, lm, mca, mce, mmx, "
                       "movbe, msr, mtrr, nx, pae, pat, pclmulqdq, pdpe1gb, pge, pni, popcnt, pse, "
                       "pse36, rdrand, sep, smep, sse, sse2, sse4.1, sse4.2, ssse3, syscall, tsc, "
                       "tsc-adjust, tsc-deadline, vme, x2apic, xsave, xsaveopt, " +
                       own_flags),
          std::move(models)};
}

/// Xeon E5-2609 v3
const host_cpu haswell =
    recorded_cpu("GenuineIntel", "erms, invpcid, pcid, rdtscp, spec-ctrl, ss",
                 {{"Skylake-Server",
                   "3dnowprefetch, adx, avx512bw, avx512cd, avx512dq, avx512f, avx512vl, "
                   "clflushopt, clwb, hle, pku, rdseed, rtm, smap, xgetbv1, xsavec"},
                  {"Broadwell", "3dnowprefetch, adx, hle, rdseed, rtm, smap"},
                  {"Haswell", "hle, rtm"},
                  {"kvm64", ""}});
/// Xeon Platinum 8268
const host_cpu cascade_lake = recorded_cpu(
    "GenuineIntel",
    "3dnowprefetch, adx, avx512bw, avx512cd, avx512dq, avx512f, avx512vl, avx512vnni, clflushopt, "
    "clwb, erms, hle, ibrs-all, invpcid, mpx, pcid, pku, rdctl-no, rdseed, rdtscp, rtm, "
    "skip-l1dfl-vmentry, smap, spec-ctrl, ss, ssbd, umip, xgetbv1, xsavec, xsaves",
    {{"Icelake-Server",
      "avx512-vpopcntdq, avx512bitalg, avx512vbmi, avx512vbmi2, gfni, la57, vaes, vpclmulqdq, "
      "wbnoinvd"},
     {"Cascadelake-Server", ""},
     {"Skylake-Server", ""},
     {"Broadwell", ""},
     {"Haswell", ""},
     {"EPYC",
      "cr8legacy, fxsr-opt, misalignsse, mmxext, npt, nrip-save, osvw, sha-ni, sse4a, topoext"},
     {"kvm64", ""}});
/// EPYC 7601
const host_cpu naples = recorded_cpu(
    "AuthenticAMD",
    "3dnowprefetch, adx, clflushopt, cmp-legacy, cr8legacy, fxsr-opt, ibpb, misalignsse, mmxext, "
    "npt, nrip-save, osvw, rdseed, sha-ni, smap, sse4a, xgetbv1, xsavec",
    {{"Cascadelake-Server",
      "avx512bw, avx512cd, avx512dq, avx512f, avx512vl, avx512vnni, clwb, erms, hle, invpcid, "
      "pcid, pku, rdtscp, rtm, spec-ctrl, ssbd"},
     {"Skylake-Server",
      "avx512bw, avx512cd, avx512dq, avx512f, avx512vl, clwb, erms, hle, invpcid, pcid, pku, "
      "rdtscp, rtm"},
     {"Broadwell", "erms, hle, invpcid, pcid, rdtscp, rtm"},
     {"Haswell", "erms, hle, invpcid, pcid, rdtscp, rtm"},
     {"EPYC-Rome",
      "amd-stibp, clwb, clzero, perfctr-core, rdpid, rdtscp, topoext, umip, wbnoinvd, xsaveerptr, "
      "xsaves"},
     {"EPYC", "rdtscp, topoext"},
     {"kvm64", ""}});
/// EPYC 7713
const host_cpu milan = recorded_cpu(
    "AuthenticAMD",
    "3dnowprefetch, adx, amd-ssbd, amd-stibp, arch-capabilities, clflushopt, clwb, clzero, "
    "cmp-legacy, cr8legacy, erms, fsrm, fxsr-opt, ibpb, invpcid, mds-no, misalignsse, mmxext, npt, "
    "nrip-save, osvw, pcid, perfctr-core, pku, pschange-mc-no, rdctl-no, rdpid, rdseed, rdtscp, "
    "sha-ni, skip-l1dfl-vmentry, smap, spec-ctrl, ssbd, sse4a, stibp, svm, umip, vaes, virt-ssbd, "
    "vpclmulqdq, wbnoinvd, xgetbv1, xsavec, xsaveerptr, xsaves",
    {{"Icelake-Server",
      "avx512-vpopcntdq, avx512bitalg, avx512bw, avx512cd, avx512dq, avx512f, avx512vbmi, "
      "avx512vbmi2, avx512vl, avx512vnni, gfni, hle, la57, rtm"},
     {"Cascadelake-Server",
      "avx512bw, avx512cd, avx512dq, avx512f, avx512vl, avx512vnni, hle, rtm"},
     {"Skylake-Server", "avx512bw, avx512cd, avx512dq, avx512f, avx512vl, hle, rtm"},
     {"Broadwell", "hle, rtm"},
     {"Haswell", "hle, rtm"},
     {"EPYC-Milan", "ibrs, svme-addr-chk, topoext"},
     {"EPYC-Rome", "topoext"},
     {"EPYC", "topoext"},
     {"kvm64", ""}});

std::string model_in(const std::string& cpu) { return cpu.substr(0, cpu.find(',')); }

}  // namespace

BOOST_AUTO_TEST_CASE(a_server_alone_offers_its_own_generation) {
  BOOST_TEST(model_in(baseline_cpu(haswell, {})) == "Haswell");
  BOOST_TEST(model_in(baseline_cpu(cascade_lake, {})) == "Cascadelake-Server");
  BOOST_TEST(model_in(baseline_cpu(naples, {})) == "EPYC");
  BOOST_TEST(model_in(baseline_cpu(milan, {})) == "EPYC-Milan");
  BOOST_TEST(baseline_cpu({}, {milan}) == "");
  BOOST_TEST(baseline_cpu(milan, {}).find("arch-capabilities") == std::string::npos);
  auto like_rome = milan;
  std::erase(like_rome.flags, "vaes");
  BOOST_TEST(model_in(baseline_cpu(like_rome, {})) == "EPYC-Rome");
}

BOOST_AUTO_TEST_CASE(the_baseline_is_the_oldest_generation_of_the_vendor_with_the_common_flags) {
  const std::vector all{haswell, cascade_lake, naples, milan, host_cpu{}};
  BOOST_TEST(baseline_cpu(cascade_lake, all) ==
             "Haswell,-hle,-rtm,+pcid,+invpcid,+pdpe1gb,+aes,+pclmulqdq,+tsc-adjust,+spec-ctrl");
  BOOST_TEST(baseline_cpu(milan, all) ==
             "EPYC,-hle,-rdtscp,-rtm,-topoext,+pdpe1gb,+aes,+pclmulqdq,+sha-ni,+tsc-adjust,+ibpb");
  for (const auto& from : {haswell, cascade_lake, naples, milan})
    for (const auto& to : {haswell, cascade_lake, naples, milan})
      BOOST_TEST(cpu_obstacle(baseline_cpu(from, all), from.vendor, to).empty() ==
                 (from.vendor == to.vendor));
}

BOOST_AUTO_TEST_CASE(a_move_to_an_older_cpu_or_another_vendor_is_refused_with_the_reason) {
  const auto refusal = [](const host_cpu& from, const host_cpu& to) {
    return cpu_obstacle(baseline_cpu(from, {}) + ",enforce=on", from.vendor, to);
  };
  BOOST_TEST(refusal(haswell, cascade_lake) == "");
  BOOST_TEST(refusal(naples, milan) == "");
  BOOST_TEST(refusal(cascade_lake, haswell) ==
             "the member cannot provide the CPU model Cascadelake-Server");
  BOOST_TEST(refusal(milan, naples) == "the member cannot provide the CPU model EPYC-Milan");
  BOOST_TEST(refusal(haswell, milan) ==
             "the VM runs on a CPU by GenuineIntel, and the member's CPU is by AuthenticAMD");
  auto old_microcode = haswell;
  std::erase(old_microcode.flags, "spec-ctrl");
  BOOST_TEST(refusal(haswell, old_microcode) ==
             "the member's CPU lacks these flags of the VM's Haswell: spec-ctrl");
}

BOOST_AUTO_TEST_CASE(group_keys_choose_the_cpu_model_and_its_flags) {
  const auto chosen = configured_cpu("Haswell", "sse4_2, -hle,pmu=off", haswell, {});
  BOOST_TEST(chosen == "Haswell,+sse4_2,-hle,pmu=off");
  BOOST_TEST(cpu_obstacle(chosen, "", haswell) ==
             "the member's CPU lacks these flags of the VM's Haswell: rtm");
  const auto automatic = configured_cpu("kvm64", "auto", cascade_lake, {haswell});
  BOOST_TEST(automatic.find("+avx2") != automatic.npos);
  BOOST_TEST(cpu_obstacle(automatic, "", haswell) == "");
  BOOST_TEST(!is_cpu_name("host,enforce=off"));
  BOOST_TEST(!is_cpu_flag_list("avx -device x"));
}

BOOST_AUTO_TEST_CASE(only_a_failed_cpu_probe_is_repeated_after_ten_minutes) {
  using namespace std::chrono_literals;
  instances::cpu_probe_cache cache;
  const instances::cpu_probe_cache::time_point start;
  BOOST_TEST(cache.is_probe_due(start));
  cache.record(std::nullopt, start);
  BOOST_TEST(!cache.is_probe_due(start + 9min));
  BOOST_TEST(cache.is_probe_due(start + 10min));
  cache.record(host_cpu{"GenuineIntel", {}, {}}, start + 10min);
  BOOST_TEST(!cache.is_probe_due(start + 24h));
}
