#include "tools/box/qemu/kvm_probe.hpp"

#include "actors/host/qemu/command_line.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/child_process.hpp"

#include <ctime>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

/// Returns the hardware of a small test VM with the same CPU model and SMM setting as `like`. The
/// test VM uses UEFI even if `like` uses a BIOS, because a BIOS writes nothing to the serial port.
base_hardware probe_hardware(const base_hardware& like) {
  base_hardware b;
  b.has_kvm = true;
  b.processor = like.processor;
  b.is_windows = like.is_windows;
  b.firmware = like.firmware == "secure" ? "secure" : "uefi";
  b.ports = 3;
  b.cpus_max = 2;
  b.mib = b.first_mib = 256;
  b.most_mib = 2048;
  return b;
}

/// Reads the serial port until the firmware clears its screen, which is the firmware's last step.
/// Returns an empty string on success, and otherwise the reason for the failure.
std::string watch_firmware(int from) {
  constexpr int silence_ms_max = 8'000;
  constexpr std::size_t output_max = 4096;
  std::string said;
  const auto has_booted = [&] { return said.find("\033[2J") != std::string::npos; };
  pollfd ready{from, POLLIN, 0};
  while (!has_booted() && said.find("KVM internal error") == std::string::npos &&
         said.size() < output_max && ::poll(&ready, 1, silence_ms_max) > 0) {
    char part[512];
    const auto n = ::read(from, part, sizeof part);
    if (n <= 0) break;
    said.append(part, static_cast<std::size_t>(n));
  }
  if (has_booted()) return {};
  const auto first_line = said.substr(0, said.find('\n'));
  return first_line.empty() ? "the firmware does not boot with KVM" : first_line;
}

/// Boots the firmware in a test VM with KVM. Returns an empty string on success, and otherwise the
/// reason for the failure.
std::string boot_with_kvm(const base_hardware& like) {
  constexpr std::size_t variables_bytes_max = 4U << 20;
  const auto first = storage::read_file(
      firmware_directory + firmware_variables(probe_hardware(like)), variables_bytes_max);
  if (!first) return "UEFI firmware is missing: install the Debian package ovmf";
  const storage::descriptor variables(::memfd_create("variables", MFD_CLOEXEC));
  int ends[2];
  if (!storage::write_all(variables.fd, *first) || ::pipe2(ends, O_CLOEXEC) != 0)
    return errno_failure("prepare the KVM test").detail;
  const storage::descriptor from(ends[0]);
  const auto child = child_process::start([&] {
    for (const int fd : {1, 2}) ::dup2(ends[1], fd);
    exec_unprivileged(probe_arguments(like), user_of({}), {variables.fd});
  });
  ::close(ends[1]);
  return child ? watch_firmware(from.fd) : "failed to start a process";
}

/// Returns the cached result of the KVM test, or runs the test. The result is empty if KVM works,
/// and otherwise says why it does not.
std::string cached_probe(const base_hardware& like, bool retries_at_once) {
  constexpr std::time_t retry_after_s = 60;
  const auto path = "/run/muster-kvm." + probe_hardware(like).firmware + "." +
                    sha256_hex(like.processor).substr(0, 16) + (like.is_windows ? ".windows" : "");
  const storage::descriptor file(
      ::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  ::flock(file.fd, LOCK_EX);
  const auto boot = storage::read_file("/proc/sys/kernel/random/boot_id");
  const auto mark = boot ? *boot : "\n";
  const auto known = storage::read_file(path);
  struct stat about{};
  if (known && known->starts_with(mark) && ::fstat(file.fd, &about) == 0) {
    const auto age_s = std::time(nullptr) - about.st_mtime;
    if (*known == mark || (!retries_at_once && age_s >= 0 && age_s < retry_after_s))
      return known->substr(mark.size());
  }
  auto why = boot_with_kvm(like);
  if (::ftruncate(file.fd, 0) == 0) (void)storage::write_all(file.fd, mark + why);
  return why;
}

}  // namespace

base_hardware default_base_hardware() {
  base_hardware b;
  b.processor = "host";
  b.firmware = "secure";
  return b;
}

std::vector<std::string> probe_arguments(const base_hardware& like) {
  virtual_machine trial;
  trial.host_name = "kvm-trial";
  trial.uuid = "00000000-0000-0000-0000-000000000000";
  const auto b = probe_hardware(like);
  std::vector<std::string> all{qemu_program,
                               "-serial",
                               "stdio",
                               "-chardev",
                               "null,id=agent",
                               "-add-fd",
                               "set=0,fd=3",
                               "-blockdev",
                               "driver=file,node-name=variables,filename=/dev/fdset/0",
                               "-blockdev",
                               "driver=file,node-name=code,read-only=on,filename=" +
                                   (firmware_directory + firmware_code(b))};
  for (auto& word : arguments_for(b, trial))
    if (word != "-S") all.push_back(std::move(word));
  return all;
}

status probe_kvm(const base_hardware& like, const std::string& data_dir) {
  struct stat node{};
  if (::stat("/dev/kvm", &node) != 0) return fail(errc::refused, "/dev/kvm does not exist");
  if ((node.st_mode & (S_IWGRP | S_IWOTH)) == 0)
    return fail(errc::refused, "only root may open /dev/kvm: assign it a group and mode 660");
  const bool has_worked = !data_dir.empty() && path_exists(data_dir + paths::kvm_has_worked);
  if (const auto why = cached_probe(like, has_worked); !why.empty())
    return fail(errc::refused, "KVM does not work: " + why);
  if (has_worked || data_dir.empty()) return ok();
  ignore_error(storage::write_file_durably(data_dir + paths::kvm_has_worked, ""),
               "the next call tries again");
  return ok();
}

result<bool> choose_kvm(const base_hardware& like, const std::string& data_dir) {
  const auto works = probe_kvm(like, data_dir);
  if (works || !path_exists(data_dir + paths::kvm_has_worked)) return works.ok();
  return fail(errc::refused, "KVM has worked on this member before, but now " +
                                 works.error().detail + ". Repair KVM, or remove " + data_dir +
                                 paths::kvm_has_worked + " to allow slow emulation");
}

}  // namespace muster::instances::vms
