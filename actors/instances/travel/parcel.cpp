#include "actors/instances/travel/parcel.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/lxc/lxc_config.hpp"
#include "actors/instances/replicas/sync_steps.hpp"
#include "actors/instances/trash.hpp"
#include "actors/instances/travel/refreshing.hpp"
#include "actors/instances/trees/copy_tree.hpp"
#include "actors/instances/trees/pack.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/identity.hpp"
#include "storage/images/image_files.hpp"
#include "storage/images/image_writer.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"

#include <cstring>
#include <filesystem>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;

failure cannot_make(const std::string& place) {
  return fail(errc::refused, "cannot create " + place + ": " + std::strerror(errno));
}

pid_t begin_tar(const std::string& folder, std::vector<std::string> arguments) {
  const pid_t child = ::fork();
  if (child != 0) return child;
  for (const char* usual :
       {"--file=-", "--numeric-owner", "--xattrs", "--xattrs-include=*", "--acls", "--sparse"})
    arguments.emplace_back(usual);
  std::string directory = "--directory=" + folder;
  std::string name = "tar";
  std::vector<char*> argv{name.data(), directory.data()};
  for (auto& a : arguments) argv.push_back(a.data());
  argv.push_back(nullptr);
  ::execvp(argv[0], argv.data());
  ::_exit(127);
}

/// Owners of a whole root are as the container sees them already.
id_range shifted(const id_range& ids, layout how) {
  return how == layout::overlay ? ids : id_range{};
}

/// A folder in memory in which each tree has the name that it gets.
status lay_beside(const helper_wish& w, const std::string& directory, const std::string& stage) {
  if (::mkdir(stage.c_str(), 0700) != 0 && errno != EEXIST) return cannot_make(stage);
  if (::mount("parcel", stage.c_str(), "tmpfs", 0, "mode=700") != 0) return cannot_make(stage);
  for (std::size_t i = 0; i + 1 < w.command.size(); i += 2) {
    const auto to = stage + "/" + w.command[i + 1];
    std::error_code failed;
    fs::create_directories(to, failed);
    if (failed) return fail(errc::refused, "cannot create " + to + ": " + failed.message());
    const auto files = files_in(directory + "/" + w.command[i]);
    if (auto bound = bind_unshifted(files, to, ids_on_disk(files)); !bound) return bound;
  }
  return ok();
}

}  // namespace

status follow_reader(pid_t child, const std::string& from) {
  int state = 0;
  while (child > 0 && ::waitpid(child, &state, 0) < 0 && errno == EINTR) {
  }
  if (child > 0 && WIFEXITED(state) && WEXITSTATUS(state) == 0) return ok();
  return fail(errc::refused, "the files in " + from + " could not be packed");
}

status send_folder(const std::string& from) {
  return follow_reader(begin_tar(from, {"--create", "--warning=no-file-ignored", "."}), from);
}

status send_folders(const std::string& above, const std::vector<std::string>& names) {
  std::vector<std::string> arguments{"--create", "--warning=no-file-ignored"};
  for (std::size_t i = 0; i < names.size(); ++i)  // but what links say stays
    arguments.push_back("--transform=s|^" + names[i] + "|" + std::to_string(i) + "|S");
  arguments.insert(arguments.end(), names.begin(), names.end());
  return follow_reader(begin_tar(above, std::move(arguments)), above);
}

status take_folder(const std::string& to, const std::vector<std::string>& how) {
  std::vector<std::string> arguments{"--extract", "--same-owner", "--same-permissions"};
  arguments.insert(arguments.end(), how.begin(), how.end());
  const storage::write_error_watch disk(to);
  return follow_writer(disk, begin_tar(to, std::move(arguments)), to, [] {});
}

status pack_folders(const std::string& compression, const std::vector<std::string>& names) {
  const auto index = take_message();
  if (!index) return index.error();
  auto out = storage::image_writer::begin(STDOUT_FILENO, compression);
  if (!out) return out.error();
  if (auto added = out->add_file("backup/index.yaml", *index); !added) return added;
  for (std::size_t i = 0; i + 1 < names.size(); i += 2) {
    if (::chdir(names[i].c_str()) != 0) return cannot_make(names[i]);
    if (auto added = out->add_tree(names[i + 1]); !added) return added;
  }
  return out->finish();
}

status unpack_folder(const std::string& file, const std::string& below, const std::string& to,
                     const std::function<void()>& tell) {
  constexpr mode_t passage = 0711;
  if (::chdir(to.c_str()) != 0 || ::mkdir("rootfs", passage) != 0) return cannot_make(to);
  storage::unpack_budget only;
  only.below = below + "/";
  only.is_root = true;
  only.keeps_layers = true;
  return storage::unpack_image(file, ::geteuid() == 0, only, [&](std::uint64_t bytes) {
    tell();
    return storage::check_room(".", bytes);
  });
}

status send_parcel(const helper_wish& w, layout how) {
  if (auto alone = begin_alone(); !alone) return alone;
  if (auto own = find_tree(w.what, how); !own) return own.error();
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  const auto stage = directory + "/lower";
  if (auto laid = lay_beside(w, directory, stage); !laid) return laid;
  return send_folder(stage);
}

namespace {

/// The tree that it goes on with is counted from its first byte. Gives what tells tar where that
/// is.
result<std::vector<std::string>> begin_own(const std::string& into, const std::string& tree,
                                           const id_range& owners) {
  const auto place = into + "/" + tree;
  const auto files = begin_files(place);
  if (!files) return files.error();
  if (*files == place) return std::vector<std::string>{};
  if (::chown(place.c_str(), owners.base, owners.base) != 0) return cannot_make(place);
  return std::vector<std::string>{"--transform=s,^\\./" + tree + "\\(/\\|$\\),./" + tree +
                                  "/files\\1,S"};
}

/// Turns the snapshots of a VM, which arrive as plain directories, into subvolumes on btrfs.
status make_snapshots_subvolumes(const std::string& arrived, const std::string& own_tree) {
  if (!storage::inspect_subvolume(arrived + "/" + own_tree)) return ok();
  const auto plain = arrived + "/plain";
  for (const auto& tree : trees_in(arrived)) {
    if (!tree.starts_with("snapshots/")) continue;
    const auto snapshot = arrived + "/" + tree;
    if (::rename(snapshot.c_str(), plain.c_str()) != 0) return cannot_make(plain);
    if (auto copied = copy_into_subvolume(plain, snapshot); !copied) return copied;
    std::error_code failed;
    fs::remove_all(plain, failed);
    if (failed) return fail(errc::refused, "Failed to remove " + plain + ": " + failed.message());
  }
  return ok();
}

}  // namespace

status take_parcel(const helper_wish& w, layout how) {
  auto ids = begin_alone(w.what);
  if (!ids) return ids.error();
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  const auto whole = directory + "/" + arrived_name;
  const auto unfinished = whole + ".new";
  std::error_code failed;
  for (const auto& earlier : {whole, unfinished, directory + "/" + offered_name})
    fs::remove_all(earlier, failed);
  const auto owners = shifted(*ids, how);
  if (::mkdir(unfinished.c_str(), 0700) != 0 ||
      ::chown(unfinished.c_str(), owners.base, owners.base) != 0)
    return cannot_make(unfinished);
  const auto seen = directory + "/lower";
  if (::mkdir(seen.c_str(), 0755) != 0 && errno != EEXIST) return cannot_make(seen);
  const auto own = begin_own(unfinished, tree_name(w.what, how), owners);
  if (!own) return own.error();
  if (auto bound = bind_unshifted(unfinished, seen, owners); !bound) return bound;
  if (auto written = take_folder(seen, *own); !written) return written;
  if (w.what.is_machine)
    if (auto made = make_snapshots_subvolumes(unfinished, tree_name(w.what, how)); !made)
      return made;
  if (::rename(unfinished.c_str(), whole.c_str()) != 0) return cannot_make(whole);
  return storage::sync_directory(directory);
}

namespace {

/// @param seen shows the folder that it goes into, with owners as the container has them
status unpack_root(const std::string& file, const std::string& below, const std::string& seen,
                   const std::function<void()>& tell) {
  if (::chdir(seen.c_str()) != 0) return cannot_make(seen);
  storage::unpack_budget only;
  only.below = below + "/";
  auto done = storage::unpack_image(file, true, only, [&](std::uint64_t bytes) {
    tell();
    return storage::check_room(".", bytes);
  });
  if (done && ::access((seen + "/rootfs").c_str(), F_OK) != 0)
    done = fail(errc::bad_request, "the backup contains no " + below + "/rootfs");
  return ::chdir("/") == 0 ? done : cannot_make("/");
}

}  // namespace

status begin_gathering(const std::string& folder, const id_range& owners) {
  if (::access(folder.c_str(), F_OK) != 0) {
    const auto files = begin_files(folder);
    if (!files) return files.error();
    if (*files == folder && ::mkdir(folder.c_str(), 0700) != 0) return cannot_make(folder);
  }
  return ::chown(folder.c_str(), owners.base, owners.base) == 0 ? ok() : cannot_make(folder);
}

status settle_root(const std::string& folder, const std::string& to) {
  const auto root = folder + "/rootfs";
  std::error_code failed;
  if (!storage::is_counted(folder)) {
    if (::rename(root.c_str(), to.c_str()) != 0) return cannot_make(to);
    fs::remove_all(folder, failed);
    return ok();
  }
  // Nothing is renamed out of what is counted.
  for (const auto& entry : fs::directory_iterator(folder, failed))
    if (entry.path().filename() != "rootfs") fs::remove_all(entry.path(), failed);
  const bool is_there = ::rename(root.c_str(), files_in(folder).c_str()) == 0 &&
                        ::rename(folder.c_str(), to.c_str()) == 0;
  return is_there ? ok() : cannot_make(to);
}

status take_backup(const helper_wish& w, layout how, const std::function<void()>& tell) {
  auto ids = begin_alone(w.what);
  if (!ids) return ids.error();
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  const auto unfinished = directory + "/" + arrived_name + ".new";
  const auto seen = directory + "/lower";
  const auto owners = shifted(*ids, how);
  const storage::write_error_watch disk(directory);
  std::error_code failed;
  for (std::size_t i = 0; i + 1 < w.command.size(); i += 2) {
    const auto to = directory + "/" + w.command[i + 1];
    fs::remove_all(unfinished, failed);
    fs::create_directories(fs::path(to).parent_path(), failed);
    if (auto begun = begin_gathering(unfinished, owners); !begun) return begun;
    if (::mkdir(seen.c_str(), 0755) != 0 && errno != EEXIST) return cannot_make(seen);
    if (auto bound = bind_unshifted(unfinished, seen, owners); !bound) return bound;
    auto unpacked = unpack_root(w.option("file"), w.command[i], seen, tell);
    ::umount2(seen.c_str(), MNT_DETACH);
    if (!unpacked) return unpacked;
    if (auto settled = settle_root(unfinished, to); !settled) return settled;
  }
  fs::remove_all(unfinished, failed);
  return disk.sync();
}

status open_parcel(const container& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto whole = directory + "/" + arrived_name;
  std::error_code failed;
  if (!fs::exists(whole, failed)) return ok();
  fs::create_directory(directory + "/snapshots", failed);
  for (const auto& tree : trees_in(whole)) {
    fs::rename(whole + "/" + tree, directory + "/" + tree, failed);
    if (failed)
      return fail(errc::refused,
                  "cannot create " + directory + "/" + tree + ": " + failed.message());
  }
  if (auto synced = storage::sync_directory(directory + "/snapshots"); !synced) return synced;
  if (auto synced = storage::sync_directory(directory); !synced) return synced;
  fs::remove_all(whole, failed);
  return ok();
}

}  // namespace muster::instances
