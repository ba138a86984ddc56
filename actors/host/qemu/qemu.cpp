#include "actors/host/qemu/qemu.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/process/process.hpp"
#include "actors/host/tree.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/instances/vm_files.hpp"

#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <grp.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/utsname.h>

namespace muster::instances::vms {

namespace {

/// The first user id for QEMU processes. It is above the ids that systemd and /etc/subuid give to
/// containers.
constexpr unsigned first_user = 1'900'000'000;
constexpr unsigned users = 200'000'000;

}  // namespace

status check_qemu() {
  utsname own{};
  ::uname(&own);
  if (std::string_view(own.machine) != "x86_64")
    return fail(errc::refused, "virtual machines run on x86_64 only");
  if (::geteuid() != 0)
    return fail(errc::refused, "virtual machines need root: this server runs as an ordinary user");
  if (::access(qemu_program, X_OK) != 0 || !host::has_program("qemu-img"))
    return fail(
        errc::refused,
        "QEMU is missing: install the Debian packages qemu-system-x86, qemu-utils and ovmf");
  if (!path_exists(firmware_directory))
    return fail(errc::refused, "UEFI firmware (OVMF) is missing: install the Debian package ovmf");
  return ok();
}

std::string virtiofsd_program() {
  for (const char* path : {"/usr/libexec/virtiofsd", qemu_virtiofsd})
    if (path_exists(path)) return path;
  return {};
}

status check_host_provides(const virtual_machine& c) {
  if (!c.vm().tpm.empty() && ::access(swtpm_program, X_OK) != 0)
    return fail(errc::refused, "the device " + in_quotes(c.vm().tpm) +
                                   " needs swtpm: install the Debian package swtpm");
  for (const auto& [name, one] : vm_devices_of(c))
    if (one.kind() == "share" && virtiofsd_program().empty())
      return fail(errc::refused, "the device " + in_quotes(name) +
                                     " needs virtiofsd: install the Debian package virtiofsd");
  if (!c.vm().limits.has_huge_pages) return ok();
  const std::string pool = "/sys/kernel/mm/hugepages/hugepages-2048kB/";
  const auto free = host::number_in(pool + "free_hugepages");
  const auto unreserved = free - std::min(free, host::number_in(pool + "resv_hugepages"));
  const auto needed = mib_of(c.vm().limits, memory_total_bytes()) / 2;
  if (needed <= unreserved) return ok();
  return fail(errc::refused, "the VM needs " + std::to_string(needed) +
                                 " huge pages of 2 MiB, and " + std::to_string(unreserved) +
                                 " are free: raise the sysctl vm.nr_hugepages");
}

bool has_io_uring() {
  // A kernel that allows the call rejects only its null argument.
  return host::number_in("/proc/sys/kernel/io_uring_disabled") == 0 &&
         ::syscall(SYS_io_uring_setup, 1, nullptr) < 0 && errno == EFAULT;
}

std::string qemu_version() {
  if (!check_qemu()) return {};
  static const std::string known = [] {
    const auto said = host::run_program({"qemu-img", "--version"}, std::chrono::seconds(5));
    const auto at = said ? said->find_first_of("0123456789") : std::string::npos;
    if (at == std::string::npos) return std::string("unknown");
    return said->substr(at, said->find_first_not_of("0123456789.", at) - at);
  }();
  return known;
}

host_facts inspect_host() {
  static const auto vendor = [] {
    std::ifstream cpus("/proc/cpuinfo");
    for (std::string line; std::getline(cpus, line);)
      if (line.starts_with("vendor_id")) return line.substr(line.find(':') + 2);
    return std::string();
  }();
  const std::string modules = "/usr/lib/x86_64-linux-gnu/qemu/";
  return {true,
          path_exists(modules + "ui-spice-core.so") &&
              path_exists(modules + "hw-display-virtio-vga.so"),
          static_cast<std::uint64_t>(::sysconf(_SC_NPROCESSORS_ONLN)), memory_total_bytes(),
          vendor};
}

unsigned user_of(object_id machine) {
  return first_user + 1 + static_cast<unsigned>(machine.value % users);
}

void close_other_descriptors(const std::vector<int>& kept) {
  int next = STDERR_FILENO + 1;
  std::vector<int> aside;
  aside.reserve(kept.size());
  for (const int fd : kept)
    aside.push_back(::fcntl(fd, F_DUPFD, next + static_cast<int>(kept.size())));
  for (const int fd : aside) ::dup2(fd, next++);
  ::close_range(static_cast<unsigned>(next), ~0U, 0);
}

void exec_unprivileged(const std::vector<std::string>& command, unsigned user,
                       const std::vector<int>& kept) {
  const pid_t parent = ::getppid();
  close_other_descriptors(kept);
  struct stat kvm{};
  const bool has_group =
      command[0] == qemu_program && ::stat("/dev/kvm", &kvm) == 0 && kvm.st_gid != 0;
  std::vector<char*> words;
  words.reserve(command.size() + 1);
  for (const auto& word : command) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  char* nothing[]{nullptr};
  if (::chdir("/") == 0 && ::unshare(CLONE_NEWNET | CLONE_NEWIPC) == 0 &&
      ::setgroups(has_group ? 1 : 0, &kvm.st_gid) == 0 && ::setresgid(user, user, user) == 0 &&
      ::setresuid(user, user, user) == 0 && ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
      ::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && ::getppid() == parent)
    ::execvpe(words[0], words.data(), nothing);
  (void)storage::write_all(
      STDERR_FILENO,
      errno_failure("run " + command[0] + " as user " + std::to_string(user)).detail + "\n");
  ::_exit(127);
}

}  // namespace muster::instances::vms
