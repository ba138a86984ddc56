#include "tools/box/files/tar_streams.hpp"

#include "actors/host/process/process.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/images/image_files.hpp"
#include "storage/images/image_writer.hpp"
#include "storage/images/left_out.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/trash.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/files/pack.hpp"
#include "tools/box/files/root.hpp"

#include <cstring>
#include <filesystem>
#include <list>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;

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
status lay_beside(const box::send_trees& request, const std::string& directory,
                  const std::string& stage) {
  if (::mkdir(stage.c_str(), 0700) != 0 && errno != EEXIST) return creation_failure(stage);
  if (::mount("parcel", stage.c_str(), "tmpfs", 0, "mode=700") != 0) return creation_failure(stage);
  for (const auto& [tree, name] : request.trees) {
    const auto to = stage + "/" + name;
    std::error_code failed;
    fs::create_directories(to, failed);
    if (failed) return fail(errc::refused, "cannot create " + to + ": " + failed.message());
    const auto files = files_in(directory + "/" + tree);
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

namespace {

pid_t begin_extraction(const std::string& to, std::vector<std::string> options) {
  options.insert(options.begin(), {"--extract", "--same-owner", "--same-permissions"});
  return begin_tar(to, std::move(options));
}

}  // namespace

status take_folder(const std::string& to, const std::vector<std::string>& how) {
  const storage::write_error_watch disk(to);
  return follow_writer(disk, begin_extraction(to, how), to, [] {});
}

status pack_folders(const box::pack_directories& request) {
  auto out = storage::image_writer::begin(STDOUT_FILENO, request.compression);
  if (!out) return out.error();
  if (auto added = out->add_file("backup/index.yaml", request.index); !added) return added;
  if (auto added = add_directories(*out, request.directories); !added) return added;
  return out->finish();
}

status unpack_folder(const std::string& file, const std::string& below, const std::string& to,
                     const std::function<void()>& tell) {
  constexpr mode_t passage = 0711;
  if (::chdir(to.c_str()) != 0 || ::mkdir("rootfs", passage) != 0) return creation_failure(to);
  auto only = storage::backup_budget(below);
  only.is_root = true;
  only.keeps_layers = true;
  bool has_entries = false;
  const auto has_room = [&](std::uint64_t bytes) {
    has_entries = true;  // free space is first checked for the first entry
    tell();
    return storage::check_room(".", bytes);
  };
  const auto owners = storage::shifted_owners::of_volume(file, below);
  if (!owners) return owners.error();
  storage::left_out_report left_out(fs::path(to).parent_path());
  auto done =
      storage::unpack_backup_directory(file, ::geteuid() == 0, only, has_room, left_out, *owners);
  if (!done || has_entries) return done;
  return fail(errc::bad_request, "The backup contains no directory " + below +
                                     ": export the volume again, without --optimized-storage");
}

status send_parcel(const box::send_trees& request, layout how) {
  if (auto alone = begin_alone(); !alone) return alone;
  if (auto own = find_tree(request.target, how); !own) return own.error();
  const auto directory = container_directory(request.target.data_dir, request.target.id);
  const auto stage = directory + "/lower";
  if (auto laid = lay_beside(request, directory, stage); !laid) return laid;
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
  if (::chown(place.c_str(), owners.base, owners.base) != 0) return creation_failure(place);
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
    if (::rename(snapshot.c_str(), plain.c_str()) != 0) return creation_failure(plain);
    if (auto copied = copy_into_subvolume(plain, snapshot); !copied) return copied;
    std::error_code failed;
    fs::remove_all(plain, failed);
    if (failed) return fail(errc::refused, "Failed to remove " + plain + ": " + failed.message());
  }
  return ok();
}

}  // namespace

status take_parcel(const container& c, layout how) {
  auto ids = begin_alone(c);
  if (!ids) return ids.error();
  const auto directory = container_directory(c.data_dir, c.id);
  const auto whole = directory + "/" + arrived_name;
  const auto unfinished = whole + ".new";
  std::error_code failed;
  for (const auto& earlier : {whole, unfinished, directory + "/" + offered_name})
    storage::remove_tree(earlier, failed);
  const auto owners = shifted(*ids, how);
  if (::mkdir(unfinished.c_str(), 0700) != 0 ||
      ::chown(unfinished.c_str(), owners.base, owners.base) != 0)
    return creation_failure(unfinished);
  const auto seen = directory + "/lower";
  if (::mkdir(seen.c_str(), 0755) != 0 && errno != EEXIST) return creation_failure(seen);
  const auto own = begin_own(unfinished, tree_name(c, how), owners);
  if (!own) return own.error();
  if (auto bound = bind_unshifted(unfinished, seen, owners); !bound) return bound;
  if (auto written = take_folder(seen, *own); !written) return written;
  if (c.is_machine())
    if (auto made = make_snapshots_subvolumes(unfinished, tree_name(c, how)); !made) return made;
  if (::rename(unfinished.c_str(), whole.c_str()) != 0) return creation_failure(whole);
  return storage::sync_directory(directory);
}

namespace {

/// @param seen shows the folder that it goes into, with owners as the container has them
status unpack_root(const std::string& file, const std::string& below, const std::string& seen,
                   const std::function<void()>& tell) {
  if (::chdir(seen.c_str()) != 0) return creation_failure(seen);
  const auto only = storage::backup_budget(below);
  const auto has_room = [&](std::uint64_t bytes) {
    tell();
    return storage::check_room(".", bytes);
  };
  storage::left_out_report left_out(fs::path(seen).parent_path());
  auto done = storage::unpack_backup_directory(file, true, only, has_room, left_out);
  if (done && ::access((seen + "/rootfs").c_str(), F_OK) != 0)
    done = fail(errc::bad_request, "the backup contains no " + below + "/rootfs");
  return ::chdir("/") == 0 ? done : creation_failure("/");
}

}  // namespace

status take_backup(const box::unpack_backup& request, layout how,
                   const std::function<void()>& tell) {
  auto ids = begin_alone(request.target);
  if (!ids) return ids.error();
  const auto directory = container_directory(request.target.data_dir, request.target.id);
  const auto unfinished = directory + "/" + arrived_name + ".new";
  const auto seen = directory + "/lower";
  const auto owners = shifted(*ids, how);
  const storage::write_error_watch disk(directory);
  std::error_code failed;
  for (const auto& [name, tree] : request.trees) {
    const auto to = directory + "/" + tree;
    storage::remove_tree(unfinished, failed);
    fs::create_directories(fs::path(to).parent_path(), failed);
    if (auto begun = begin_staging(unfinished, owners.base); !begun) return begun;
    if (::mkdir(seen.c_str(), 0755) != 0 && errno != EEXIST) return creation_failure(seen);
    if (auto bound = bind_unshifted(unfinished, seen, owners); !bound) return bound;
    auto unpacked = unpack_root(request.file, name, seen, tell);
    ::umount2(seen.c_str(), MNT_DETACH);
    if (!unpacked) return unpacked;
    // The upload is not needed any more, and the sync would write it to the disk.
    if (tree == request.trees.back().second) fs::resize_file(request.file, 0, failed);
    // After a power cut, a tree that has its name counts as complete.
    if (auto synced = disk.sync(); !synced) return synced;
    if (auto settled = settle_root(unfinished, to); !settled) return settled;
  }
  storage::remove_tree(unfinished, failed);
  return disk.sync();
}

status take_folders(const std::string& to, const std::vector<std::string>& names) {
  std::vector<std::string> renames;
  for (std::size_t i = 0; i < names.size(); ++i)  // nothing can be renamed into a quota later
    renames.push_back("--transform=s,^" + std::to_string(i) + "\\(/\\|$\\)," + names[i] + "\\1,S");
  if (names.empty() || !storage::volume_pool_at(to)) return take_folder(to, renames);
  // Each volume is a separate file system, and the other volumes in `to` need no sync.
  std::list<storage::write_error_watch> disks;
  for (const auto& name : names) disks.emplace_back((fs::path(to) / name).parent_path());
  auto done = follow_writer(disks.back(), begin_extraction(to, renames), to, [] {});
  for (const auto& disk : disks)
    if (done) done = disk.sync();
  return done;
}

}  // namespace muster::instances
