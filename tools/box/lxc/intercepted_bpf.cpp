#include "tools/box/lxc/intercepted_bpf.hpp"

#include <algorithm>
#include <fcntl.h>
#include <linux/bpf.h>
#include <linux/capability.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <vector>

namespace muster::instances {

namespace {

/// Returns whether an instruction calls a function, or refers to a map or a kernel symbol.
bool reaches_into_kernel(const bpf_insn& one) {
  return one.code == (BPF_JMP | BPF_CALL) ||
         (one.code == (BPF_LD | BPF_IMM | BPF_DW) && one.src_reg != 0);
}

}  // namespace

int load_device_program(const intercepted_call& call) {
  const auto read = [&](void* to, std::size_t bytes, std::uint64_t from) {
    return ::pread(call.memory, to, bytes, static_cast<off_t>(from)) == static_cast<ssize_t>(bytes);
  };
  bpf_attr asked{};
  if (!call.has(CAP_SYS_ADMIN) || call.is_in_privileged_container() ||
      !read(&asked, offsetof(bpf_attr, log_level), call.what.data.args[1]) ||
      asked.prog_type != BPF_PROG_TYPE_CGROUP_DEVICE)
    return left_to_kernel;
  if (asked.insn_cnt > BPF_MAXINSNS) return E2BIG;
  std::vector<bpf_insn> instructions(asked.insn_cnt);
  if (!read(instructions.data(), instructions.size() * sizeof(bpf_insn), asked.insns))
    return EFAULT;
  if (std::ranges::any_of(instructions, reaches_into_kernel)) return left_to_kernel;
  const auto license = call.text_at(asked.license);
  asked.insns = reinterpret_cast<std::uintptr_t>(instructions.data());
  asked.license = reinterpret_cast<std::uintptr_t>(license.c_str());
  // With more capabilities, the verifier would allow pointer leaks and omit its Spectre
  // mitigations.
  if (!call.join_cgroups() || !set_effective_capabilities(1ULL << CAP_BPF | 1ULL << CAP_NET_ADMIN))
    return EPERM;
  const auto program = ::syscall(SYS_bpf, BPF_PROG_LOAD, &asked, offsetof(bpf_attr, log_level));
  if (program < 0) return errno;
  seccomp_notif_addfd transfer{call.what.id, 0, static_cast<std::uint32_t>(program), 0, O_CLOEXEC};
  *call.returned = ::ioctl(call.listener, SECCOMP_IOCTL_NOTIF_ADDFD, &transfer);
  return *call.returned < 0 ? errno : 0;
}

}  // namespace muster::instances
