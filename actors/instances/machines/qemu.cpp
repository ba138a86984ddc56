#include "actors/instances/machines/qemu.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/limits/cgroups.hpp"
#include "actors/instances/machines/machine_files.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"

#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <sched.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/utsname.h>

namespace muster::instances::machines {

namespace {

/// Above what systemd and /etc/subuid give to containers.
constexpr unsigned first_user = 1'900'000'000;
constexpr unsigned users = 200'000'000;

/// Why the firmware has not cleared its screen, which it does last; empty: it has.
std::string boot_with_kvm() {
  constexpr int silence_ms_max = 8'000;
  constexpr std::size_t said_max = 4096;
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return "no pipe could be made";
  const storage::descriptor from(ends[0]);
  const pid_t child = ::fork();
  if (child == 0) {
    for (const int fd : {1, 2}) ::dup2(ends[1], fd);
    become({qemu_program, "-nodefaults", "-no-user-config", "-display", "none", "-machine", "q35",
            "-accel", "kvm", "-cpu", "host", "-m", "128", "-bios", "/usr/share/ovmf/OVMF.fd",
            "-serial", "stdio"},
           first_user, {});
  }
  ::close(ends[1]);
  if (child < 0) return "no process could be started";
  std::string said;
  const auto has_booted = [&] { return said.find("\033[2J") != std::string::npos; };
  pollfd ready{from.fd, POLLIN, 0};
  while (!has_booted() && said.find("KVM internal error") == std::string::npos &&
         said.size() < said_max && ::poll(&ready, 1, silence_ms_max) > 0) {
    char part[512];
    const auto n = ::read(from.fd, part, sizeof part);
    if (n <= 0) break;
    said.append(part, static_cast<std::size_t>(n));
  }
  ::kill(child, SIGKILL);
  wait_for_end(child);
  if (has_booted()) return {};
  return said.empty() ? "firmware does not boot with it" : said.substr(0, said.find('\n'));
}

}  // namespace

status check_qemu() {
  utsname own{};
  ::uname(&own);
  if (std::string_view(own.machine) != "x86_64")
    return fail(errc::refused, "virtual machines run on x86_64 only");
  if (::geteuid() != 0)
    return fail(errc::refused, "virtual machines need root: this server runs as an ordinary user");
  if (is_there(qemu_program) && has_program("qemu-img") && is_there(firmware_folder)) return ok();
  return fail(errc::refused,
              "QEMU is missing: install the Debian packages qemu-system-x86, qemu-utils and ovmf");
}

std::string qemu_version() {
  if (!check_qemu()) return {};
  static const std::string known = [] {
    const auto said = run_program({"qemu-img", "--version"}, std::chrono::seconds(5));
    const auto at = said ? said->find_first_of("0123456789") : std::string::npos;
    if (at == std::string::npos) return std::string("unknown");
    return said->substr(at, said->find_first_not_of("0123456789.", at) - at);
  }();
  return known;
}

status try_kvm() {
  constexpr const char* answer_file = "/run/muster-kvm";
  struct stat node{};
  if (::stat("/dev/kvm", &node) != 0) return fail(errc::refused, "there is no /dev/kvm");
  if ((node.st_mode & (S_IWGRP | S_IWOTH)) == 0)
    return fail(errc::refused, "only root may open /dev/kvm: give it a group, and the mode 660");
  const storage::descriptor file(
      ::open(answer_file, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  ::flock(file.fd, LOCK_EX);
  const auto boot = storage::read_file("/proc/sys/kernel/random/boot_id");
  const auto mark = boot ? *boot : "\n";
  auto known = storage::read_file(answer_file);
  if (!known || !known->starts_with(mark)) {
    known = mark + boot_with_kvm();
    if (::ftruncate(file.fd, 0) == 0) (void)storage::write_all(file.fd, *known);
  }
  if (*known == mark) return ok();
  return fail(errc::refused, "KVM does not work: " + known->substr(mark.size()));
}

host_facts look_at_host() {
  const std::string modules = "/usr/lib/x86_64-linux-gnu/qemu/";
  return {try_kvm().ok(),
          is_there(modules + "ui-spice-core.so") && is_there(modules + "hw-display-virtio-vga.so"),
          static_cast<std::uint64_t>(::sysconf(_SC_NPROCESSORS_ONLN)), memory_total_bytes()};
}

unsigned user_of(object_id machine) {
  return first_user + 1 + static_cast<unsigned>(machine.value % users);
}

void keep_only(const std::vector<int>& kept) {
  int next = STDERR_FILENO + 1;
  std::vector<int> aside;
  aside.reserve(kept.size());
  for (const int fd : kept)
    aside.push_back(::fcntl(fd, F_DUPFD, next + static_cast<int>(kept.size())));
  for (const int fd : aside) ::dup2(fd, next++);
  ::close_range(static_cast<unsigned>(next), ~0U, 0);
}

void become(const std::vector<std::string>& command, unsigned user, const std::vector<int>& kept) {
  const pid_t parent = ::getppid();
  keep_only(kept);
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
      cannot("run " + command[0] + " as user " + std::to_string(user)).detail + "\n");
  ::_exit(127);
}

}  // namespace muster::instances::machines
