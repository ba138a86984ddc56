#include "tools/box/qemu/saved_state.hpp"

#include "actors/host/qemu/agent_calls.hpp"
#include "actors/host/qemu/changes.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "schemas/basic/quotes.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_faults.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/threads/tasks.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/qemu/cdroms.hpp"
#include "tools/box/qemu/hotplug.hpp"
#include "tools/box/qemu/kvm_probe.hpp"

#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/socket.h>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

constexpr const char* memory_name = "/memory";
constexpr std::size_t stream_piece_bytes = 1U << 20;

/// Identifies a disk by its size and its first MiB, where an ISO image has its label and a file
/// system its time of mounting. For a writable disk, the time of the last write counts too.
result<std::string> fingerprint_of_disk(const virtual_machine& c, const std::string& name,
                                        vm_device one) {
  one.attributes.erase("cache");
  const auto opened = open_disk(c, name, one, "");
  if (!opened)
    return fail(errc::refused, "device " + in_quotes(name) + ": " + opened.error().detail);
  const storage::descriptor file(*opened);
  std::string head(1U << 20, '\0');
  head.resize(storage::read_at(file.fd, 0, head.data(), head.size()).value_or(0));
  struct stat about{};
  ::fstat(file.fd, &about);
  return std::to_string(::lseek(file.fd, 0, SEEK_END)) + " " + sha256_hex(head) +
         (one.is_read_only() ? "" : " " + std::to_string(about.st_mtime));
}

/// Copies the CD-ROMs, and the record of a panic, because the guest's memory carries the panic
/// along.
status copy_run_files(const hardware& of, const std::string& from, const std::string& to) {
  MUSTER_TRY(set_fault(to, vm_fault::panicked, has_fault(from, vm_fault::panicked)));
  std::error_code failed;
  for (const auto& [name, one] : of.devices)
    if (name.starts_with('/') && !failed)
      std::filesystem::copy_file(cdrom_path(from, name), cdrom_path(to, name), failed);
  return failed ? fail(errc::refused, "cannot populate " + to + ": " + failed.message()) : ok();
}

/// Copies a stream to its end, and calls `between` after every 64 MiB.
status copy_memory_stream(int from, int to, const progress& between) {
  std::string piece(stream_piece_bytes, '\0');
  for (std::size_t since = 0;;) {
    const auto n = ::read(from, piece.data(), piece.size());
    if (n == 0) return ok();
    if (n < 0 || !storage::write_all(to, {piece.data(), static_cast<std::size_t>(n)}))
      return errno_failure("copy the VM's memory");
    since += static_cast<std::size_t>(n);
    if (since < 64 * stream_piece_bytes) continue;
    since = 0;
    report_progress();
    MUSTER_TRY(between());
  }
}

status write_memory(qmp& qemu, const std::string& directory) {
  const storage::descriptor file(
      ::open((directory + memory_name).c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  int ends[2];
  if (file.fd < 0 || ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return errno_failure("create " + directory + memory_name);
  const storage::descriptor theirs(ends[1]);
  auto writer = storage::start_task("saving a VM", [&] {
    return copy_memory_stream(storage::descriptor(ends[0]).fd, file.fd, [&] {
      return ::fdatasync(file.fd) == 0 ? storage::check_room(directory, 0)
                                       : errno_failure("write " + directory + memory_name);
    });
  });
  const auto sent = send_memory(qemu, theirs.fd, {}, [] { return ok(); });
  ::shutdown(theirs.fd, SHUT_WR);
  const auto written = writer.get();
  return written ? sent : written;
}

status write_state_files(const virtual_machine& c, qmp& qemu, const std::string& to) {
  MUSTER_TRY(describe_running_vm(c, to, true));
  MUSTER_TRY(write_memory(qemu, to));
  std::error_code failed;
  for (const auto& file : std::filesystem::directory_iterator(to, failed))
    if (::fsync(storage::descriptor(::open(file.path().c_str(), O_RDONLY | O_CLOEXEC)).fd) != 0)
      return errno_failure("write " + file.path().string());
  if (failed) return fail(errc::refused, "Failed to list " + to + ": " + failed.message());
  return storage::sync_directory(to);
}

}  // namespace

status describe_running_vm(const virtual_machine& c, const std::string& to,
                           bool with_writable_disks) {
  const auto run = container_directory(c.data_dir, c.id) + run_name;
  auto has = load_hardware(run);
  MUSTER_TRY(has);
  if (::mkdir(to.c_str(), 0700) != 0) return errno_failure("create " + to);
  for (auto& [name, one] : has->devices) {
    const bool is_attached = (one.kind() == "disk" || one.kind() == "cdrom") &&
                             !name.starts_with('/') && one.slot != absent_slot;
    if (!is_attached || (!one.is_read_only() && !with_writable_disks)) continue;
    const auto mark = fingerprint_of_disk(c, name, one);
    MUSTER_TRY(mark);
    one.limits["content"] = *mark;
  }
  const auto copied = copy_run_files(*has, run, to);
  return copied ? store_hardware(to, *has) : copied;
}

status check_fingerprint(const virtual_machine& c, const std::string& name, const vm_device& one,
                         const std::string& expected) {
  const auto own = expected.empty() ? expected : fingerprint_of_disk(c, name, one);
  if (!own || *own == expected) return own ? ok() : status(own.error());
  return fail(errc::changed,
              "the source of the device " + in_quotes(name) + " has different contents");
}

status check_accelerator(const virtual_machine& c, const base_hardware& of) {
  if (!of.has_kvm) return ok();
  if (const auto kvm = probe_kvm(of, c.data_dir); !kvm)
    return fail(errc::refused, "the VM runs with KVM, but on this member " + kvm.error().detail);
  if (of.cpu_vendor.empty() || of.cpu_vendor == inspect_host().cpu_vendor) return ok();
  return fail(errc::refused, "the VM has booted on a CPU by " + of.cpu_vendor +
                                 ", and this member's CPU is by another vendor");
}

void flush_guest(const virtual_machine& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto frozen =
      is_halted(directory) ? fail(errc::busy, "the instance is paused") : freeze_guest(c);
  if (frozen)
    ::close(*frozen);
  else
    std::ofstream(directory + run_name + "/qemu.log", std::ios::app)
        << "The guest's caches were not flushed before saving its memory: " << frozen.error().detail
        << "\n";
  // qemu-guest-agent answers only after the thaw, and muster's agent thaws when it is resumed.
  if (frozen || frozen.error().code == errc::timed_out)
    ignore_error(check_agent(c, 60), "the request only waits for the guest to thaw");
}

status save_state(const virtual_machine& c, qmp& qemu, const std::string& to) {
  auto done = write_state_files(c, qemu, to);
  if (done) return storage::sync_directory(to + "/..");
  cancel_copies(qemu);
  std::error_code failed;
  std::filesystem::remove_all(to, failed);
  return done;
}

result<hardware> checked_saved_hardware(const virtual_machine& c) {
  const auto saved = files_of(c) + saved_state_name;
  if (!path_exists(saved + memory_name))
    return fail(errc::refused, "its files include no saved memory");
  auto all = load_hardware(saved);
  MUSTER_TRY(all);
  const auto as_saved = all->devices;
  MUSTER_TRY(adapt_saved_hardware(*all, c, inspect_host().memory_bytes));
  for (const auto& [name, one] : as_saved)
    MUSTER_TRY(check_fingerprint(c, name, all->devices.at(name), value_in(one.limits, "content")));
  MUSTER_TRY(check_accelerator(c, all->base));
  return all;
}

result<hardware> load_saved_hardware(const virtual_machine& c, const std::string& run) {
  const auto all = checked_saved_hardware(c);
  const auto copied = all ? copy_run_files(*all, files_of(c) + saved_state_name, run) : all.error();
  return copied ? all : copied.error();
}

status load_saved_memory(const virtual_machine& c, qmp& qemu) {
  const auto path = files_of(c) + saved_state_name + memory_name;
  const storage::descriptor file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  int ends[2];
  if (file.fd < 0 || ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return errno_failure("open " + path);
  const storage::descriptor ours(ends[0]);
  MUSTER_TRY(qemu.pass_descriptor("memory", storage::descriptor(ends[1]).fd));
  MUSTER_TRY(set_migration_options(qemu));
  MUSTER_TRY(qemu.execute("migrate-incoming", {{"uri", "fd:memory"}}));
  (void)::signal(SIGPIPE, SIG_IGN);
  const auto copied = copy_memory_stream(file.fd, ours.fd, [&] {
    // Tells the monitor that the migration is still active.
    ::utimensat(AT_FDCWD, container_directory(c.data_dir, c.id).c_str(), nullptr, 0);
    return ok();
  });
  ::shutdown(ours.fd, SHUT_WR);
  const auto is_loaded = [&]() -> result<bool> {
    const auto now = qemu.query_status("query-status");
    return now ? result<bool>(*now != "inmigrate") : now.error();
  };
  MUSTER_TRY(wait_until(is_loaded, std::chrono::seconds(60),
                        "timed out waiting for QEMU to load the memory"));
  return copied;
}

status discard_saved_state(const virtual_machine& c) {
  const auto saved = files_of(c) + saved_state_name;
  std::error_code failed;
  std::filesystem::remove_all(saved + ".new", failed);
  if (!failed && std::filesystem::remove_all(saved, failed) == 0) return ok();
  return failed ? fail(errc::refused, "cannot remove " + saved + ": " + failed.message())
                : storage::sync_directory(files_of(c));
}

}  // namespace muster::instances::vms
