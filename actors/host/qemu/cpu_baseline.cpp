#include "actors/host/qemu/cpu_baseline.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <set>

namespace muster::instances::vms {

namespace {

// The candidates, newest first. The pinned machine type resolves each name to the model's first
// version.
constexpr const char* intel_models =
    "GraniteRapids, SapphireRapids, Icelake-Server, Cascadelake-Server, Skylake-Server, "
    "Skylake-Client, Broadwell, Haswell, IvyBridge, SandyBridge, Westmere, Nehalem, kvm64";
constexpr const char* amd_models =
    "EPYC-Genoa, EPYC-Milan, EPYC-Rome, EPYC, Opteron_G5, Opteron_G4, Opteron_G3, kvm64";
/// Flags that microcode, firmware or the kernel turn off on some servers. A model is still used
/// without them.
constexpr const char* dispensable_flags =
    "hle, rtm, tsx-ldtrk, mpx, rdtscp, xsaves, erms, fsrm, pcid, invpcid, la57, pku, aes, topoext, "
    "perfctr-core, npt, nrip-save, svme-addr-chk, vnmi, bus-lock-detect";
/// Flags for CPU vulnerabilities: the guest can use a mitigation, or needs none. They are also
/// dispensable.
constexpr const char* mitigation_flags =
    "spec-ctrl, stibp, ssbd, md-clear, flush-l1d, ibpb, ibrs, amd-stibp, amd-ssbd, virt-ssbd, "
    "amd-no-ssb, amd-psfd, auto-ibrs, ibpb-brtype, sbpb, bhi-ctrl";
/// Intel's register of vulnerabilities. KVM also emulates it on AMD, where it crashes Windows.
constexpr const char* intel_mitigation_flags =
    "arch-capabilities, rdctl-no, ibrs-all, skip-l1dfl-vmentry, mds-no, pschange-mc-no, taa-no, "
    "sbdr-ssdp-no, fbsdp-no, psdp-no, fb-clear, pbrsb-no, gds-no, rfds-no, rfds-clear";
/// Instructions that the first versions of some models omit.
constexpr const char* added_flags =
    "pcid, invpcid, pdpe1gb, aes, pclmulqdq, sha-ni, vaes, vpclmulqdq, umip, rdpid, fsrm, "
    "tsc-adjust";
/// The instructions of x86-64-v2 to v4, and the kernel protections, for a generic model such as
/// kvm64.
constexpr const char* level_flags =
    "lahf-lm, popcnt, ssse3, sse4.1, sse4.2, abm, avx, avx2, bmi1, bmi2, f16c, fma, movbe, xsave, "
    "xsaveopt, avx512f, avx512bw, avx512cd, avx512dq, avx512vl, rdrand, rdseed, rdtscp, adx, erms, "
    "fsgsbase, smep, smap";

bool is_listed_in(const std::vector<std::string>& all, const std::string& name) {
  return std::ranges::count(all, name) != 0;
}

void keep_same_vendor(const host_cpu& own, std::vector<host_cpu>& members) {
  std::erase_if(members, [&](const host_cpu& other) { return other.vendor != own.vendor; });
  members.push_back(own);
}

std::string common_flags(const char* candidates, const std::vector<host_cpu>& members) {
  std::string text;
  for (const auto& flag : units::words(candidates))
    if (std::ranges::all_of(members,
                            [&](const host_cpu& m) { return is_listed_in(m.flags, flag); }))
      text += ",+" + flag;
  return text;
}

std::string flags_to_add(const std::vector<host_cpu>& members) {
  const bool is_intel = members.front().vendor == "GenuineIntel";
  return common_flags(added_flags, members) + common_flags(mitigation_flags, members) +
         common_flags(is_intel ? intel_mitigation_flags : "", members);
}

/// Returns the flags that must be removed from the model; nothing if a member lacks an essential
/// flag.
std::optional<std::set<std::string>> flags_to_remove(const std::string& model,
                                                     const std::vector<host_cpu>& members) {
  static const auto dispensable = units::words(
      dispensable_flags + (", " + std::string(mitigation_flags)) + ", " + intel_mitigation_flags);
  // Microcode updates turn off TSX, after which a VM with these flags could not return to the
  // server.
  std::set<std::string> removed{"hle", "rtm"};
  for (const auto& m : members) {
    if (!m.models.contains(model)) return std::nullopt;
    // All that Milan adds to Rome is dispensable, but a guest chooses its mitigations by the model.
    if (model == "EPYC-Milan" && !is_listed_in(m.flags, "vaes")) return std::nullopt;
    for (const auto& flag : units::words(m.models.at(model))) {
      if (!is_listed_in(dispensable, flag)) return std::nullopt;
      removed.insert(flag);
    }
  }
  return removed;
}

}  // namespace

std::string baseline_cpu(const host_cpu& own, std::vector<host_cpu> members) {
  keep_same_vendor(own, members);
  for (auto cpu : units::words(own.vendor == "GenuineIntel" ? intel_models : amd_models)) {
    const auto removed = flags_to_remove(cpu, members);
    if (!removed) continue;
    for (const auto& flag : *removed) cpu += ",-" + flag;
    return cpu + flags_to_add(members);
  }
  return {};
}

std::string configured_cpu(const std::string& model, const std::string& flags, const host_cpu& own,
                           std::vector<host_cpu> members) {
  auto cpu = model;
  keep_same_vendor(own, members);
  if (flags == "auto") return cpu + common_flags(level_flags, members) + flags_to_add(members);
  for (const auto& flag : units::words(flags)) {
    const bool is_bare =
        !flag.starts_with('+') && !flag.starts_with('-') && flag.find('=') == flag.npos;
    cpu += (is_bare ? ",+" : ",") + flag;
  }
  return cpu;
}

std::string cpu_obstacle(const std::string& cpu, const std::string& vendor, const host_cpu& on) {
  auto words = units::words(cpu);
  if (on.vendor.empty() || words.empty()) return {};
  if (!vendor.empty() && vendor != on.vendor)
    return "the VM runs on a CPU by " + vendor + ", and the member's CPU is by " + on.vendor;
  const auto model = words.front();
  if (!on.models.contains(model)) return "the member cannot provide the CPU model " + model;
  // QEMU accepts several spellings, such as sse4.1, sse4-1 and sse4_1.
  const auto normalized = [](std::vector<std::string> names) {
    for (auto& name : names)
      std::ranges::replace_if(name, [](char c) { return c == '_' || c == '.'; }, '-');
    return names;
  };
  words = normalized(std::move(words));
  const auto present = normalized(on.flags);
  std::set<std::string> missing;
  for (const auto& flag : normalized(units::words(on.models.at(model))))
    if (!is_listed_in(words, "-" + flag) && !is_listed_in(words, flag + "=off"))
      missing.insert(flag);
  for (const auto& word : words)
    if (word.starts_with('+') && !word.starts_with("+hv-") &&
        !is_listed_in(present, word.substr(1)))
      missing.insert(word.substr(1));
  std::string text;
  for (const auto& flag : missing)
    text +=
        (text.empty() ? "the member's CPU lacks these flags of the VM's " + model + ": " : ", ") +
        flag;
  return text;
}

bool is_cpu_name(std::string_view text) {
  constexpr std::size_t bytes_max = 64;
  return !text.empty() && text.size() <= bytes_max &&
         std::ranges::all_of(text, [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
         });
}

bool is_cpu_flag_list(std::string_view text) {
  return std::ranges::all_of(units::words(text), [](std::string_view flag) {
    if (flag.starts_with('+')) flag.remove_prefix(1);
    return is_cpu_name(flag.substr(0, flag.find('='))) &&
           is_cpu_name(flag.substr(flag.find('=') + 1));
  });
}

}  // namespace muster::instances::vms
