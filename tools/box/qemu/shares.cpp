#include "tools/box/qemu/shares.hpp"

#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/devices/disks.hpp"
#include "tools/box/files/external_program.hpp"
#include "tools/box/files/mounts.hpp"
#include "tools/box/qemu/monitor.hpp"

#include <algorithm>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/socket.h>

namespace muster::instances::vms {

namespace {

std::string tag_of_share(const std::string& name, const vm_device& one) {
  const std::size_t name_bytes_max = uses_9p(one) ? 25 : 30;
  const bool is_plain = name.size() <= name_bytes_max && std::ranges::all_of(name, [](char c) {
                          return c > ' ' && c != '\\' && c != '#';
                        });
  return "incus_" + (is_plain ? name : backend_id_of(name, one));
}

/// Returns a detached mount of the directory, by which the host enforces `readonly`.
result<int> mount_of_share(const disk& d, int user_namespace = -1) {
  constexpr int flags = O_PATH | O_DIRECTORY | O_CLOEXEC;
  if (d.directory.empty() && d.host_path.empty())
    return fail(errc::not_found, "the device's storage volume is not on this member");
  if (d.directory.empty() && !d.below.empty())
    return fail(
        errc::refused,
        "a restricted project cannot share a directory of the server with a VM: use a volume");
  if (auto made = create_subpath(d); !made && d.is_required) return made.error();
  const auto path = d.host_path.empty() ? d.directory + "/files" : d.host_path;
  const storage::descriptor directory(d.host_path.empty() ? ::open(path.c_str(), flags | O_NOFOLLOW)
                                                          : open_host_disk(d, flags));
  if (directory.fd < 0 && errno == EXDEV)
    return fail(errc::refused, "the source leads out of its volume");
  if (directory.fd < 0)
    return fail(errno == ENOENT ? errc::not_found : errc::refused,
                errno_failure("open the directory " + path).detail);
  return copy_mount("/proc/self/fd/" + std::to_string(directory.fd),
                    {d.is_recursive, d.is_read_only, user_namespace});
}

/// Returns virtiofsd's option for `io.cache`.
std::string cache_option(const std::string& mode) {
  if (virtiofsd_program() != qemu_virtiofsd)
    return "--cache=" + (mode == "none" ? "never" : mode == "unsafe" ? "always" : mode);
  return mode == "none"     ? "-ocache=none"
         : mode == "unsafe" ? "-ocache=always"
                            : "-ocache=none,timeout=86400";
}

/// virtiofsd confines itself to the directory. Without CAP_MKNOD, a guest cannot create device
/// files on the host.
[[noreturn]] void become_virtiofsd(const hotplug_context& w, int mount, int listener,
                                   const std::string& cache) {
  constexpr const char* place = "/var";  // any directory serves, in a private mount namespace
  ::setsid();
  join_cgroups(w.c, "container");
  ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
  const int log = ::open((w.directory + "/qemu.log").c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
  for (const int fd : {STDOUT_FILENO, STDERR_FILENO}) ::dup2(log, fd);
  // By default, virtiofsd asks for more descriptors than many hosts allow.
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  std::vector<std::string> words{
      virtiofsd_program(), "--fd=3",
      "--rlimit-nofile=" + std::to_string(std::min<rlim_t>(files.rlim_max, 1'000'000))};
  if (words[0] == qemu_virtiofsd)
    words.insert(words.end(),
                 {"-o", std::string("source=") + place +
                            ",xattr,modcaps=-mknod,announce_submounts,log_level=warn"});
  else
    words.insert(words.end(), {"--shared-dir", place, "--xattr", "--modcaps=-mknod",
                               "--announce-submounts", "--log-level=warn"});
  if (!cache.empty()) words.push_back(cache_option(cache));
  if (::chdir("/") == 0 && ::unshare(CLONE_NEWNS) == 0 &&
      ::mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) == 0 &&
      place_mount(mount, place)) {
    close_other_descriptors({listener});
    ::execv(words[0].c_str(), exec_arguments(words).data());
  }
  (void)storage::write_all(STDERR_FILENO, errno_failure("run virtiofsd").detail + "\n");
  ::_exit(127);
}

/// Returns the connection to a new virtiofsd.
result<int> start_virtiofsd(const hotplug_context& w, const disk& d, const std::string& cache) {
  const auto copied = mount_of_share(d);
  MUSTER_TRY(copied);
  const storage::descriptor mount(*copied);
  if (!w.base.has_shared_memory)
    return fail(errc::refused,
                "the VM was started without support for shared directories: stop it first");
  if (virtiofsd_program().empty())
    return fail(errc::refused, "virtiofsd is missing: install the Debian package virtiofsd");
  const auto listens = listen_on_unix_socket(w.directory, "share");
  MUSTER_TRY(listens);
  const storage::descriptor listener(*listens);
  auto connection = connect_to_unix_socket(w.directory, "share");
  if (connection)
    child_process::start_unowned([&] { become_virtiofsd(w, mount.fd, listener.fd, cache); });
  return connection;
}

}  // namespace

status plug_share(const hotplug_context& w, const std::string& name, const vm_device& one) {
  const auto id = backend_id_of(name, one);
  if (uses_9p(one))
    return w.to.execute("device_add", {{"driver", "virtio-9p-pci"},
                                       {"id", "dev-" + id},
                                       {"fsdev", id},
                                       {"mount_tag", tag_of_share(name, one)},
                                       {"bus", "port" + std::to_string(one.slot)}});
  const auto* d = find_device(w.c.disks, name);
  const auto connection = d ? start_virtiofsd(w, *d, value_in(one.attributes, "cache"))
                            : fail(errc::not_found, "the device has no source");
  MUSTER_TRY(connection);
  const auto address =
      argument::object("addr", {{"type", "fd"}, argument::object("data", {{"str", id}})});
  MUSTER_TRY(w.to.pass_descriptor(id, storage::descriptor(*connection).fd));
  MUSTER_TRY(w.to.execute(
      "chardev-add",
      {{"id", id},
       argument::object("backend", {{"type", "socket"},
                                    argument::object("data", {address, {"server", false}})})}));
  auto done = w.to.execute("device_add", {{"driver", "vhost-user-fs-pci"},
                                          {"id", "dev-" + id},
                                          {"chardev", id},
                                          {"tag", tag_of_share(name, one)},
                                          {"bus", "port" + std::to_string(one.slot)}});
  if (!done)
    ignore_error(w.to.execute("chardev-remove", {{"id", id}}),
                 "the caller gets the error of adding the share");
  return done;
}

std::string mount_request(const vm_device_map& devices) {
  string_map by_path;  // a directory must be mounted before the directories within it
  for (const auto& [name, one] : devices)
    if (const auto path = value_in(one.attributes, "path");
        one.kind() == "share" && one.slot != absent_slot)
      by_path[path] = encode_strings(
          {tag_of_share(name, one), path,
           std::string(one.is_read_only() ? "ro" : "rw") + (uses_9p(one) ? ",9p" : "")});
  std::string request;
  for (const auto& [path, words] : by_path) request += words;
  return request;
}

status ask_guest_about_shares(const std::string& run, message_type what,
                              const vm_device_map& devices) {
  constexpr std::size_t message_bytes_max = 500;
  const auto request = mount_request(devices);
  if (request.empty()) return ok();
  const auto reached = connect_to_unix_socket(run, "agent");
  MUSTER_TRY(reached);
  const storage::descriptor agent(*reached);
  const timeval timeout{20, 0};
  ::setsockopt(agent.fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  if (char first = 0; ::read(agent.fd, &first, 1) != 1 || first != agent_is_there) return ok();
  send_message(agent.fd, what, request);
  const auto answer = next_message(agent.fd);
  if (!answer) return fail(errc::timed_out, "the VM agent did not answer within 20 s");
  if (answer->content.empty()) return ok();
  auto text = answer->content.substr(0, std::min(answer->content.size() - 1, message_bytes_max));
  std::ranges::replace_if(text, [](unsigned char c) { return c < ' '; }, ' ');
  return fail(errc::refused, text);
}

result<int> open_9p_directory(const virtual_machine& c, const std::string& name) {
  const auto* d = find_device(c.disks, name);
  const auto owners =
      d ? user_namespace_of({user_of(c.id), 1}) : fail(errc::not_found, "the device has no source");
  return owners ? mount_of_share(*d, storage::descriptor(*owners).fd) : owners;
}

}  // namespace muster::instances::vms
