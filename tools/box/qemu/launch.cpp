#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/credentials.hpp"
#include "actors/host/qemu/nvram.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "actors/host/qemu/startup_commands.hpp"
#include "actors/host/tree.hpp"
#include "schemas/basic/quotes.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/qemu/cdroms.hpp"
#include "tools/box/qemu/hotplug.hpp"
#include "tools/box/qemu/monitor.hpp"
#include "tools/box/qemu/shares.hpp"

#include <deque>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

/// The descriptors and arguments for QEMU and its monitor. The destructor closes the helper's
/// copies.
struct launch_resources {
  std::deque<storage::descriptor> held;
  std::vector<int> qemu;
  /// The monitor's sockets: console, agent, events, console listener, agent listener.
  std::vector<int> monitor;
  std::vector<int> swtpm;  ///< swtpm's control socket and state directory; empty without a TPM
  std::vector<std::string> words;

  /// Adds a descriptor for QEMU to inherit, and returns the number that it will have in QEMU.
  std::string to_qemu(int fd) {
    qemu.push_back(held.emplace_back(fd).fd);
    return std::to_string(STDERR_FILENO + qemu.size());
  }
  void add(const char* option, const std::string& value) {
    words.insert(words.end(), {option, value});
  }
};

status add_sockets(launch_resources& to, const std::string& directory) {
  for (const std::string name : {"console", "agent", "events"}) {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
      return errno_failure("create a socket");
    to.monitor.push_back(to.held.emplace_back(ends[0]).fd);
    to.add("-chardev", "socket,id=" + name + ",fd=" + to.to_qemu(ends[1]));
  }
  for (const std::string name : {"console", "agent", "qmp", "screen", "qga"}) {
    const auto fd = listen_on_unix_socket(directory, name);
    MUSTER_TRY(fd);
    if (name == "console" || name == "agent")
      to.monitor.push_back(to.held.emplace_back(*fd).fd);
    else
      to.add("-chardev", "socket,server=on,wait=off,id=" + name + ",fd=" + to.to_qemu(*fd));
  }
  to.add("-serial", "chardev:console");
  for (const std::string name : {"events", "qmp", "screen"})
    to.add("-mon", "mode=control,chardev=" + name);
  return ok();
}

/// Adds the UEFI firmware. The VM's variables start as a copy of Debian's.
status add_firmware(launch_resources& to, const virtual_machine& c, const base_hardware& of,
                    const std::string& tree) {
  if (firmware_code(of).empty()) return ok();
  const auto own = tree + "/" + firmware_variables(of);
  MUSTER_TRY(nvram(c, of, tree).create_if_missing());
  const int fd = ::open(own.c_str(), O_RDWR | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return errno_failure("open " + own);
  to.add("-add-fd", "set=0,fd=" + to.to_qemu(fd));
  to.add("-blockdev", "driver=file,node-name=variables,filename=/dev/fdset/0");
  to.add("-blockdev", "driver=file,node-name=code,read-only=on,filename=" +
                          (firmware_directory + firmware_code(of)));
  return ok();
}

status add_tpm(launch_resources& to, const virtual_machine& c, const std::string& tree) {
  const std::filesystem::path state = tree + "/" + tpm_state_name;
  const auto directory = state.parent_path();
  ::mkdir(directory.c_str(), 0700);
  const int fd =
      to.held
          .emplace_back(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC))
          .fd;
  if (fd < 0 || ::fchown(fd, user_of(c.id), 0) != 0)
    return errno_failure("create " + directory.string());
  // The files of a copy or a restored backup belong to another user.
  for (const auto& name : host::names_in(directory))
    if (::fchownat(fd, name.c_str(), user_of(c.id), 0, AT_SYMLINK_NOFOLLOW) != 0)
      return errno_failure("change the owner of " + state.string());
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return errno_failure("create a socket");
  to.swtpm = {to.held.emplace_back(ends[0]).fd, fd};
  to.add("-chardev", "socket,id=tpm,fd=" + to.to_qemu(ends[1]));
  to.add("-tpmdev", "emulator,id=tpm,chardev=tpm");
  return ok();
}

status add_config_share(launch_resources& to, const virtual_machine& c,
                        const std::string& directory) {
  const auto share = open_config_share(c, directory);
  MUSTER_TRY(share);
  to.add("-fsdev", "local,id=config,security_model=none,readonly=on,path=/proc/self/fd/" +
                       to.to_qemu(*share) + "/.");
  return ok();
}

/// Passes the strings in a file, because every user of the host can read a command line.
status add_oem_strings(launch_resources& to, const virtual_machine& c) {
  const auto structure = oem_strings_of(c.config);
  if (!structure || structure->empty()) return structure ? ok() : status(structure.error());
  const int file = ::memfd_create("smbios", MFD_CLOEXEC);
  to.add("-smbios", "file=/proc/self/fd/" + to.to_qemu(file));
  return file >= 0 && storage::write_all(file, *structure)
             ? ok()
             : errno_failure("write the SMBIOS strings");
}

status add_setup(launch_resources& to, const qemu_setup& setup) {
  if (!setup.file.empty()) {
    const int file = ::memfd_create("qemu.conf", MFD_CLOEXEC);
    to.add("-readconfig", "/proc/self/fd/" + to.to_qemu(file));
    if (file < 0 || !storage::write_all(file, setup.file))
      return errno_failure("write QEMU's configuration");
  }
  to.words.insert(to.words.end(), setup.words.begin(), setup.words.end());
  return ok();
}

/// QEMU takes the directories of 9p devices only on its command line.
status add_9p_directories(launch_resources& to, const virtual_machine& c, hardware& of) {
  for (auto& [name, one] : of.devices) {
    if (!uses_9p(one)) continue;
    const auto mount = open_9p_directory(c, name);
    if (!mount && !may_be_absent(c, name, mount.error()))
      return fail(errc::refused, "device " + in_quotes(name) + ": " + mount.error().detail);
    if (!mount)
      one.slot = absent_slot;
    else
      to.add("-fsdev",
             "local,security_model=mapped-xattr,multidevs=remap,id=" + backend_id_of(name, one) +
                 ",path=/proc/self/fd/" + to.to_qemu(*mount) + "/.");
  }
  return ok();
}

/// SATA disks must be on the command line, because QEMU cannot add them later.
status add_sata_disks(launch_resources& to, const virtual_machine& c, hardware& of,
                      const std::string& directory, const std::string& tree) {
  for (auto& [name, one] : of.devices) {
    if (one.place() != vm_place::sata || one.slot == absent_slot) continue;
    const auto file = open_disk(
        c, name, one, one.kind() == "root" ? tree + root_name : cdrom_path(directory, name));
    if (!file && may_be_absent(c, name, file.error())) {
      one.slot = absent_slot;
      continue;
    }
    if (!file) return fail(errc::refused, "device " + in_quotes(name) + ": " + file.error().detail);
    const auto set = one.slot + 1;
    one.io_engine = disk_io_engine();
    to.add("-add-fd", "set=" + std::to_string(set) + ",fd=" + to.to_qemu(*file));
    to.add("-blockdev",
           argument::object("", file_node(backend_id_of(name, one), *file, set,
                                          value_in(one.attributes, "cache"), one.io_engine))
               .json);
    to.add("-device", argument::object("", disk_device(name, one, of.base)).json);
  }
  return ok();
}

/// Copies the parent's CPUs and memory nodes, because a new cpuset cgroup has none.
void inherit_cpus(const std::filesystem::path& group) {
  for (const char* file : {"cpuset.cpus", "cpuset.mems"}) {
    const auto own = storage::read_file(group / file);
    const auto above = storage::read_file(group.parent_path() / file);
    if (own && above && own->size() <= 1) std::ofstream(group / file) << *above << std::flush;
  }
}

[[noreturn]] void become_monitor(const virtual_machine& c, const launch_resources& all, int log,
                                 int reported, bool is_incoming) {
  ::setsid();
  const int nothing = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  ::dup2(nothing, STDIN_FILENO);
  for (const int fd : {STDOUT_FILENO, STDERR_FILENO}) ::dup2(log, fd);
  const pid_t qemu = child_process::start_unowned([&] {
    join_cgroups(c, "container");
    // VFIO locks all memory of the guest. If the limit stays, QEMU reports that it cannot.
    if (const rlimit unlimited{RLIM_INFINITY, RLIM_INFINITY}; !c.vm().host_devices.empty())
      ::setrlimit(RLIMIT_MEMLOCK, &unlimited);
    exec_unprivileged(all.words, user_of(c.id), all.qemu);
  });
  if (!all.swtpm.empty())
    child_process::start_unowned([&] {
      join_cgroups(c, "container");
      exec_unprivileged({swtpm_program, "socket", "--tpm2", "--terminate", "--ctrl",
                         "type=unixio,clientfd=3", "--tpmstate", "dir=/proc/self/fd/4,mode=0600"},
                        user_of(c.id), all.swtpm);
    });
  join_cgroups(c, "monitor");
  if (qemu < 0 || ::write(reported, &qemu, sizeof qemu) < 0) ::_exit(1);
  close_other_descriptors(all.monitor);
  ::execl("/proc/self/exe", "muster-box", monitor_word,
          container_directory(c.data_dir, c.id).c_str(), std::to_string(qemu).c_str(),
          is_incoming ? "incoming" : "here", nullptr);
  ::_exit(1);
}

}  // namespace

void join_cgroups(const virtual_machine& c, const char* which) {
  namespace fs = std::filesystem;
  std::vector<fs::path> tops{"/sys/fs/cgroup"};
  std::error_code failed;
  if (!path_exists(tops[0] / "cgroup.procs"))
    for (const auto& entry : fs::directory_iterator(fs::path(tops[0]), failed))
      if (!entry.is_symlink(failed)) tops.push_back(entry.path());
  for (auto group : tops) {
    if (!path_exists(group / "cgroup.procs")) continue;
    for (const auto& name : fs::path(cgroup_tree(c.data_dir, c.id)) / which) {
      if (path_exists(group / "cgroup.subtree_control"))
        for (const char* wanted : {"+cpu", "+cpuset", "+io", "+memory", "+pids"})
          std::ofstream(group / "cgroup.subtree_control") << wanted << std::flush;
      ::mkdir((group /= name).c_str(), 0755);
      if (!path_exists(group / "cgroup.subtree_control")) inherit_cpus(group);
    }
    std::ofstream(group / "cgroup.procs") << ::getpid() << std::flush;
  }
}

result<pid_t> launch(const virtual_machine& c, hardware& of, const std::string& directory,
                     const std::string& tree, bool is_incoming) {
  const auto setup = customized_setup(c, of.base);
  MUSTER_TRY(setup);
  launch_resources all;
  all.words = {qemu_program};
  MUSTER_TRY(check_host_provides(c));
  MUSTER_TRY(add_sockets(all, directory));
  MUSTER_TRY(add_firmware(all, c, of.base, tree));
  if (of.base.has_tpm) MUSTER_TRY(add_tpm(all, c, tree));
  if (!of.base.is_basic) MUSTER_TRY(add_config_share(all, c, directory));
  MUSTER_TRY(add_oem_strings(all, c));
  MUSTER_TRY(add_sata_disks(all, c, of, directory, tree));
  MUSTER_TRY(add_9p_directories(all, c, of));
  MUSTER_TRY(add_setup(all, *setup));
  if (is_incoming) all.add("-incoming", "defer");

  const storage::descriptor log(
      ::open((directory + "/qemu.log").c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  int ends[2];
  if (log.fd < 0 || ::pipe2(ends, O_CLOEXEC) != 0) return errno_failure("write to " + directory);
  const storage::descriptor received(ends[0]);
  child_process::start_unowned([&] { become_monitor(c, all, log.fd, ends[1], is_incoming); });
  ::close(ends[1]);
  pid_t qemu = 0;
  if (::read(received.fd, &qemu, sizeof qemu) != sizeof qemu)
    return fail(errc::unavailable, "failed to start a process for the VM");
  return qemu;
}

}  // namespace muster::instances::vms
