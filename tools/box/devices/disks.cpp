#include "tools/box/devices/disks.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/credentials.hpp"
#include "actors/host/process/process.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/device_text.hpp"
#include "schemas/disk_sources.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/folder_modes.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/instances/container_files.hpp"
#include "tools/box/devices/ceph_disks.hpp"
#include "tools/box/devices/lxc_handle.hpp"
#include "tools/box/devices/memory_disks.hpp"
#include "tools/box/files/root.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <linux/openat2.h>
#include <set>
#include <sstream>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

namespace muster::instances {

namespace {

using namespace std::chrono_literals;
constexpr auto mount_time_max = 20s;

/// As a field of fstab.
std::string escaped(const std::string& path) {
  std::string text;
  for (const char c : path) {
    if (c == ' ') text += "\\040";
    if (c == '\\') text += "\\134";
    if (c != ' ' && c != '\\') text += c;
  }
  return text;
}

failure not_here(const disk& d) {
  return fail(errc::refused,
              "Failed to start device \"" + d.device + "\": " +
                  (d.host_path.empty() ? "its source is neither a storage volume on this member "
                                         "nor a host path that the project may access"
                                       : "Missing source path \"" + d.host_path + "\" for disk \"" +
                                             d.device + "\""));
}

std::string mounted_in(const container& c) {
  return container_directory(c.data_dir, c.id) + "/disks";
}

/// The file system of a block device.
result<std::string> mount_device(const container& c, const disk& d) {
  const auto place = mounted_in(c) + "/" + d.device;
  std::error_code failed;
  std::filesystem::create_directories(place, failed);
  const auto options = (d.is_read_only ? "ro" : "rw") + (d.options.empty() ? "" : "," + d.options);
  auto mounted =
      host::run_program({"mount", "-o", options, "--", d.host_path, place}, mount_time_max);
  return mounted ? result<std::string>(place) : mounted.error();
}

/// Seen from inside; what is there stays.
void make_place(const std::string& path, bool as_folder) {
  for (auto end = path.find('/', 1); end != std::string::npos; end = path.find('/', end + 1))
    ::mkdir(path.substr(0, end).c_str(), 0755);
  if (as_folder)
    ::mkdir(path.c_str(), 0755);
  else
    const storage::descriptor made(
        ::open(path.c_str(), O_CREAT | O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC, 0644));
}

/// Wherever links lead on the way: not out of the folder that may be seen. Gives a descriptor, or
/// -1.
int open_beneath(const std::string& folder, const std::string& path) {
  const storage::descriptor above(::open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  open_how how{};
  how.flags = O_PATH | O_CLOEXEC;
  const bool is_all = folder == "/";
  how.resolve = (is_all ? RESOLVE_IN_ROOT : RESOLVE_BENEATH) | RESOLVE_NO_MAGICLINKS;
  const auto rest = "." + path.substr(is_all ? 0 : std::min(folder.size(), path.size()));
  return static_cast<int>(::syscall(SYS_openat2, above.fd, rest.c_str(), &how, sizeof how));
}

/// Creates the missing directories of a volume's subpath. The options are owner, group and mode.
status make_part(const disk& d) {
  std::istringstream fields(d.options.empty() ? "0 0 0711" : d.options);
  uid_t uid = 0;
  gid_t gid = 0;
  mode_t mode = 0;
  if (d.directory.empty() || !(fields >> uid >> gid >> std::oct >> mode)) return ok();
  auto way = d.below;
  std::istringstream names(d.host_path.substr(d.below.size()));
  for (std::string name; std::getline(names, name, '/');) {
    if (name.empty()) continue;
    const storage::descriptor above(open_beneath(d.below, way));
    if (above.fd < 0) return ok();  // who opens the part tells that it is missing
    way += "/" + name;
    const bool is_new = ::mkdirat(above.fd, name.c_str(), 0700) == 0;
    if (!is_new && errno == EEXIST) continue;
    const storage::descriptor made(
        is_new ? ::openat(above.fd, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
               : -1);
    if (made.fd < 0 || ::fchown(made.fd, uid, gid) != 0 || ::fchmod(made.fd, mode) != 0)
      return fail(errc::refused, "Failed to start device \"" + d.device + "\": cannot create " +
                                     way + ": " + std::strerror(errno));
  }
  return ok();
}

/// A file or folder within the folder that may be seen.
result<std::string> hold_beneath(const container& c, const disk& d) {
  if (auto made = make_part(d); !made && d.is_required) return made.error();
  const storage::descriptor it(open_beneath(d.below, d.host_path));
  struct stat about{};
  if (it.fd < 0 || ::fstat(it.fd, &about) != 0 ||
      !(S_ISDIR(about.st_mode) || S_ISREG(about.st_mode)))
    return d.is_required ? result<std::string>(not_here(d)) : std::string{};
  const auto place = mounted_in(c) + "/" + d.device;
  make_place(place, S_ISDIR(about.st_mode));
  const auto tree = copy_mount("/proc/self/fd/" + std::to_string(it.fd), {d.is_recursive});
  if (!tree) return tree.error();
  const storage::descriptor held(*tree);
  auto placed = place_mount(held.fd, place);
  return placed ? result<std::string>(place) : placed.error();
}

/// Writes the systemd credentials to a new tmpfs.
result<std::string> mount_credentials(const container& c, const disk& d, const id_range& ids) {
  const auto all = credentials_of(c.config);
  if (!all) return all.error();
  auto place = mounted_in(c) + "/" + d.device;
  const auto failed = [&] {
    return fail(errc::refused,
                "Failed to write the credentials to " + place + ": " + std::strerror(errno));
  };
  make_place(place, true);
  if (::mount("tmpfs", place.c_str(), "tmpfs", MS_NODEV | MS_NOSUID, "mode=500") != 0)
    return failed();
  for (const auto& [name, content] : *all) {
    const storage::descriptor file(
        ::open((place + "/" + name).c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400));
    if (file.fd < 0 || !storage::write_all(file.fd, content) ||
        ::fchown(file.fd, ids.base, ids.base) != 0)
      return failed();
  }
  // A read-only bind mount alone could be made writable inside the container.
  if (::chown(place.c_str(), ids.base, ids.base) != 0 ||
      ::mount(nullptr, place.c_str(), nullptr, MS_REMOUNT | MS_RDONLY | MS_NODEV | MS_NOSUID,
              nullptr) != 0)
    return failed();
  return place;
}

/// Returns the propagation with which a disk is attached. The kernel does not attach an unbindable
/// mount below a shared mount.
propagation_kind attachable_propagation(const disk& d) {
  return d.propagation.kind == propagation_kind::unbindable ? propagation_kind::private_mount
                                                            : d.propagation.kind;
}

struct node_wish {
  mode_t kind = S_IFCHR;
  dev_t number = 0;
  mode_t mode = 0;
  unsigned uid = 0;
  unsigned gid = 0;
};

/// @errors errc::refused: there is no such device
result<node_wish> read_node(const disk& d) {
  const auto node = d.node.value_or(device_node{});
  node_wish w{static_cast<mode_t>(node.is_block ? S_IFBLK : S_IFCHR),
              makedev(node.major_number.value_or(0), node.minor_number.value_or(0)), node.mode,
              node.uid, node.gid};
  if (node.has_numbers()) return w;
  struct stat about{};
  if (::stat(d.host_path.c_str(), &about) != 0 || (about.st_mode & S_IFMT) != w.kind)
    return fail(errc::refused, "Failed to start device \"" + d.device + "\": " + d.host_path +
                                   " is not a " + (node.is_block ? "block" : "character") +
                                   " device on this server");
  w.number = about.st_rdev;
  return w;
}

/// As people find it on the server: devices/INSTANCE/unix.DEVICE.PATH.
std::string shown_node(const container& c, const disk& d) {
  std::string name = "unix.";
  for (const char l : d.device) name += l == '-' ? std::string("--") : std::string(1, l);
  name += ".";
  for (const char l :
       d.path.substr(std::min<std::size_t>(d.path.find_first_not_of('/'), d.path.size())))
    name += l == '-' ? std::string("--") : std::string(1, l == '/' ? '-' : l);
  return c.data_dir + paths::devices + "/" + c.shown_name + "/" + name;
}

/// A file that belongs to the container's users.
result<std::string> make_node(const container& c, const disk& d, const id_range& ids) {
  const auto w = read_node(d);
  if (!w) return d.is_required ? result<std::string>(w.error()) : std::string{};
  const auto place = mounted_in(c) + "/" + d.device;
  std::error_code failed;
  const auto make = [&](const std::string& path) {
    std::filesystem::create_directories(std::filesystem::path(path).parent_path(), failed);
    ::unlink(path.c_str());
    return ::mknod(path.c_str(), w->kind | w->mode, w->number) == 0 &&
           ::chown(path.c_str(), ids.base + w->uid, ids.base + w->gid) == 0 &&
           ::chmod(path.c_str(), w->mode) == 0;
  };
  if (!make(place))
    return fail(errc::refused, "cannot create " + place + ": " + std::strerror(errno));
  if (!c.shown_name.empty()) make(shown_node(c, d));
  return place;
}

/// Which device a container that has no users of its own may use.
std::string rule_of(const disk& d) {
  const auto w = read_node(d);
  return w ? std::string(w->kind == S_IFBLK ? "b " : "c ") + std::to_string(::major(w->number)) +
                 ":" + std::to_string(::minor(w->number)) + " rwm"
           : std::string{};
}

bool is_folder(const std::string& path) {
  std::error_code failed;
  return std::filesystem::is_directory(path, failed);
}

/// What lies in the container's folder of disks instead of `source`.
result<std::string> share_owners(const container& c, const disk& d, const std::string& source,
                                 const id_range& ids) {
  const auto all = read_shared_ids(d.owners);
  if (!all) return all.error();
  const auto place = mounted_in(c) + "/" + d.device;
  if (source != place) make_place(place, is_folder(source));
  auto shown = show_shared(source, place, d.is_recursive, *all, ids);
  if (shown) return place;
  return fail(errc::refused,
              "Failed to start device \"" + d.device +
                  "\": raw.idmap needs a file system that supports idmapped mounts: " +
                  shown.error().detail);
}

/// A folder of the server without what is mounted below it, now or later: a container cannot leave
/// that out by itself, and would not start.
result<std::string> leave_out_mounts(const container& c, const disk& d, const std::string& source) {
  const auto place = mounted_in(c) + "/" + d.device;
  make_place(place, true);
  const auto tree = copy_mount(source, {false, false, -1, attachable_propagation(d)});
  if (!tree) return tree.error();
  const storage::descriptor held(*tree);
  auto placed = place_mount(held.fd, place);
  return placed ? result<std::string>(place) : placed.error();
}

/// Empty: it is not there, and need not be.
result<std::string> find_source(const container& c, const disk& d, const id_range& ids) {
  if (!d.directory.empty()) storage::close_container(d.directory, ids.base);
  if (d.host_path == credentials_source) return mount_credentials(c, d, ids);
  if (d.is_in_memory()) return provide_memory(c, d, ids);
  if (!d.below.empty()) return hold_beneath(c, d);
  if (d.node) return make_node(c, d, ids);
  if (is_ceph_source(d.host_path)) {
    auto place = mounted_in(c) + "/" + d.device;
    make_place(place, true);
    const auto mounted = mount_ceph_disk(c, d, place);
    if (mounted) return place;
    return d.is_required ? result<std::string>(mounted.error()) : std::string{};
  }
  const auto source = d.host_path.empty() ? d.directory + "/files" : d.host_path;
  struct stat about{};
  if ((d.host_path.empty() && d.directory.empty()) || ::stat(source.c_str(), &about) != 0)
    return d.is_required ? result<std::string>(not_here(d)) : std::string{};
  if (S_ISBLK(about.st_mode)) return mount_device(c, d);
  const bool is_of_server = S_ISDIR(about.st_mode) && !d.host_path.empty();
  return is_of_server && !d.is_recursive && d.owners.empty() ? leave_out_mounts(c, d, source)
                                                             : source;
}

/// Applies `readonly` and the flags in `raw.mount.options` to a copy of the mount, and returns the
/// copy's path. A container cannot clear the flags of the mounts that it starts with.
result<std::string> apply_mount_flags(const container& c, const disk& d,
                                      const std::string& source) {
  constexpr std::pair<std::string_view, std::uint64_t> flags[]{
      {"ro", MOUNT_ATTR_RDONLY},       {"noexec", MOUNT_ATTR_NOEXEC},
      {"nosuid", MOUNT_ATTR_NOSUID},   {"nodev", MOUNT_ATTR_NODEV},
      {"noatime", MOUNT_ATTR_NOATIME}, {"nodiratime", MOUNT_ATTR_NODIRATIME}};
  mount_attr attributes{};
  if (d.is_read_only) attributes.attr_set = MOUNT_ATTR_RDONLY;
  for (const auto& option : units::list(d.options))
    for (const auto& [name, flag] : flags)
      if (option == name) attributes.attr_set |= flag;
  if (attributes.attr_set == 0) return source;
  if ((attributes.attr_set & MOUNT_ATTR_NOATIME) != 0) attributes.attr_clr = MOUNT_ATTR__ATIME;
  auto place = mounted_in(c) + "/" + d.device;
  if (source != place) {
    make_place(place, is_folder(source));
    const auto tree = copy_mount(source, {d.is_recursive, false, -1, attachable_propagation(d)});
    const auto placed = tree ? place_mount(storage::descriptor(*tree).fd, place) : tree.error();
    if (!placed) return placed.error();
  }
  if (::syscall(SYS_mount_setattr, AT_FDCWD, place.c_str(), AT_RECURSIVE, &attributes,
                sizeof attributes) == 0)
    return place;
  return fail(errc::refused, "Failed to set the mount flags of device \"" + d.device +
                                 "\": " + std::strerror(errno));
}

/// What is shown in the container. Empty: it is not there, and need not be.
result<std::string> source_of(const container& c, const disk& d, const id_range& ids) {
  auto source = find_source(c, d, ids);
  if (std::error_code missing; source && !source->empty() && !is_ceph_source(d.host_path) &&
                               !std::filesystem::is_block_file(d.host_path, missing))
    source = apply_mount_flags(c, d, *source);
  if (!source || source->empty() || d.owners.empty() || ids.count == 0) return source;
  return share_owners(c, d, *source, ids);
}

}  // namespace

status create_subpath(const disk& d) { return d.host_path.empty() ? ok() : make_part(d); }

result<int> open_volume_directory(const disk& d) {
  if (auto made = create_subpath(d); !made) return made.error();
  const auto files = d.directory + "/files";
  const int found = open_beneath(files, d.host_path.empty() ? files : d.host_path);
  return found < 0 ? result<int>(not_here(d)) : found;
}

std::string as_fstab_field(const std::string& path) { return escaped(path); }

result<lxc_lines> disk_lines(const container& c, const id_range& ids) {
  lxc_lines all;
  if (!c.disks.empty() && ::geteuid() != 0)
    return fail(errc::refused, "disks need root: this server runs as an ordinary user");
  release_memory(c);  // each start begins with empty file systems
  for (const auto& d : c.disks) {
    const auto source = source_of(c, d, ids);
    if (!source) return source.error();
    if (source->empty() || is_covered(d, c.disks)) continue;
    if (d.host_path == credentials_source)
      all.emplace_back("lxc.environment", "CREDENTIALS_DIRECTORY=" + d.path);
    const bool is_shifted = d.is_shifted && ids.count != 0;
    if (auto can = is_shifted ? check_shiftable(*source, d.is_recursive, ids) : ok(); !can)
      return fail(errc::refused,
                  "Failed to start device \"" + d.device + "\": " + can.error().detail);
    if (d.node && ids.count == 0)
      for (const char* key : {"lxc.cgroup.devices.allow", "lxc.cgroup2.devices.allow"})
        all.emplace_back(key, rule_of(d));
    all.emplace_back("lxc.mount.entry",
                     escaped(*source) + " " + escaped(d.path.substr(1)) + " none " +
                         (d.is_recursive ? "rbind" : "bind") +
                         (is_folder(*source) ? ",create=dir" : ",create=file") +
                         (d.is_read_only ? ",ro" : "") +
                         (d.propagation.kind == propagation_kind::unset
                              ? ""
                              : "," + device_text::format_propagation(d.propagation)) +
                         (is_shifted ? ",idmap=container" : "") + " 0 0");
  }
  return all;
}

namespace {

void unmount_all(const std::string& place) {
  while (::umount2(place.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) == 0) {
  }
}

}  // namespace

void let_go(const container& c) {
  std::error_code failed;
  if (!c.shown_name.empty())
    std::filesystem::remove_all(c.data_dir + paths::devices + "/" + c.shown_name, failed);
  for (const auto& entry : std::filesystem::directory_iterator(mounted_in(c), failed)) {
    unmount_all(entry.path());
    std::filesystem::remove(entry.path(), failed);  // a folder, a file or a device
  }
  ::rmdir(mounted_in(c).c_str());
  release_memory(c);
  unmap_unused_images(c, true);
}

void hide_node(const container& c, const disk& d) {
  if (d.node && !c.shown_name.empty()) ::unlink(shown_node(c, d).c_str());
}

void let_go(const container& c, const disk& d, bool began_with_it) {
  const auto place = mounted_in(c) + "/" + d.device;
  struct stat about{};
  unmount_all(place);
  if (is_ceph_source(d.host_path)) {
    ::rmdir(place.c_str());  // also detaches the copies in other mount namespaces
    if (began_with_it) make_place(place, true);
    unmap_unused_images(c, false);
  }
  if (::lstat(place.c_str(), &about) != 0 || (began_with_it && S_ISDIR(about.st_mode))) return;
  std::error_code failed;
  std::filesystem::remove(place, failed);
  if (began_with_it) make_place(place, false);
}

bool is_covered(const disk& d, const std::vector<disk>& others) {
  return d.node && std::any_of(others.begin(), others.end(), [&](const disk& o) {
           return o.node && o.path == d.path && o.device < d.device;
         });
}

status plug(const container& c, const disk& d, pid_t init, const id_range& ids, bool covered) {
  if (value_in(c.config, initial_copy_key(d.device)) == "due")
    return fail(errc::refused,
                "the volume of a disk with initial.copy is filled when the container starts: stop "
                "the container first");
  const auto source = source_of(c, d, ids);
  if (!source) return source.error();
  if (source->empty() || covered) return ok();
  const storage::descriptor owners(
      d.is_shifted && ids.count != 0
          ? ::open(("/proc/" + std::to_string(init) + "/ns/user").c_str(), O_RDONLY | O_CLOEXEC)
          : -1);
  if (d.node && ids.count == 0) {
    const auto lxc = open_container(c);
    if (!lxc || !lxc->set_cgroup_item(lxc.get(), "devices.allow", rule_of(d).c_str()))
      return fail(errc::refused,
                  "the container cannot be given access to " + d.path + " until it is restarted");
  }
  const bool is_unbindable = d.propagation.kind == propagation_kind::unbindable;
  const auto tree =
      copy_mount(*source, {d.is_recursive, d.is_read_only, owners.fd, attachable_propagation(d)});
  if (!tree) return tree.error();
  const storage::descriptor held(*tree);
  const bool as_folder = is_folder(*source);
  if (ids.count != 0 && (d.is_read_only || (d.below.empty() && !d.options.empty())))
    if (auto locked = lock_mount_flags(held.fd, as_folder); !locked) return locked;
  return run_inside(init, ids.count == 0, [&] {
    make_place(d.path, as_folder);
    auto placed = place_mount(held.fd, d.path);
    if (placed && is_unbindable &&
        ::mount(nullptr, d.path.c_str(), nullptr, MS_UNBINDABLE | MS_REC, nullptr) != 0)
      placed =
          fail(errc::refused, "Failed to make " + d.path + " unbindable: " + std::strerror(errno));
    return placed;
  });
}

void take_right(const container& c, const disk& gone) {
  constexpr std::string_view allowing = ".devices.allow";
  const auto usual = usual_device_rights();
  std::set<std::string> wanted(usual.begin(), usual.end());
  for (const auto& [key, value] : lines_of(c.config))
    if (key.ends_with(allowing)) wanted.insert(value);
  for (const auto& d : c.disks)
    if (d.node) wanted.insert(rule_of(d));
  // Only the older version of cgroups tells, also of a device that has gone from the server.
  std::set<std::string> had{rule_of(gone)};
  std::istringstream list(container_cgroups(c.data_dir, c.id).text("devices.list"));
  for (std::string line; std::getline(list, line);)
    if (!line.starts_with('a')) had.insert(line);  // else raw.lxc gives it all
  const auto lxc = open_container(c);
  const auto set = [&](const char* what, const std::string& rule) {
    if (lxc && !rule.empty()) lxc->set_cgroup_item(lxc.get(), what, rule.c_str());
  };
  for (const auto& rule : had)
    if (!wanted.contains(rule)) set("devices.deny", rule);
  for (const auto& rule : wanted) set("devices.allow", rule);
}

status unplug(const disk& d, pid_t init, const id_range& ids) {
  return run_inside(init, ids.count == 0, [&]() -> status {
    if (::umount2(d.path.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) == 0) {
      if (d.node) ::unlink(d.path.c_str());  // where it was
      return ok();
    }
    if (errno == EINVAL || errno == ENOENT) return ok();  // somebody inside has done it
    return fail(errc::refused, d.path + " could not be unmounted: " + std::strerror(errno));
  });
}

}  // namespace muster::instances
