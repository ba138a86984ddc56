#include "tools/box/qemu/disk_files.hpp"

#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/read_all.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/images/disk_archive.hpp"
#include "storage/images/image_writer.hpp"
#include "storage/images/tarball.hpp"
#include "storage/instances/image_texts.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/files/pack.hpp"

#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

namespace fs = std::filesystem;
constexpr std::size_t small_bytes_max = 4U << 20;
constexpr std::size_t small_files_max = 1000;

bool is_auxiliary_file(const std::string& name) {
  constexpr std::string_view templates = "templates/";
  return name == "metadata.yaml" || name == tpm_state_name || name == "OVMF_VARS_4M.fd" ||
         name == "OVMF_VARS_4M.ms.fd" ||
         (name.starts_with(templates) && is_template_name(name.substr(templates.size())));
}

/// Returns the contents of a VM's files other than the disk, keyed by their names relative to
/// `tree`.
string_map auxiliary_files(const std::string& tree) {
  string_map all;
  std::error_code failed;
  for (const std::string below : {"", "templates/", "tpm/"})
    for (const auto& entry : fs::directory_iterator(tree + "/" + below, failed))
      if (const auto name = below + entry.path().filename().string();
          is_auxiliary_file(name) && fs::is_regular_file(entry.symlink_status(failed)))
        if (auto content = storage::read_file(entry.path(), small_bytes_max))
          all[name] = *std::move(content);
  return all;
}

status write_auxiliary_file(const std::string& tree, const std::string& name,
                            const std::string& content) {
  if (const auto slash = name.find('/'); slash != name.npos)
    ::mkdir((tree + "/" + name.substr(0, slash)).c_str(), 0700);
  if (const auto there = storage::read_file(tree + "/" + name, small_bytes_max);
      there && *there == content)
    return ok();
  return storage::write_file_durably(tree + "/" + name, content);
}

/// Converts a disk with qemu-img. The input is untrusted, so qemu-img can access only the two
/// files.
status convert_disk(int from, const char* from_format, int to, const char* to_format,
                    const std::string& directory) {
  MUSTER_TRY(check_qemu());
  const auto user = user_of({});
  if (::fchmod(from, 0644) != 0 || ::fchown(to, user, 0) != 0)
    return errno_failure("give qemu-img access to a disk in " + directory);
  const storage::write_error_watch disk(directory);
  const pid_t child = child_process::start_unowned([&] {
    exec_unprivileged({"/usr/bin/qemu-img", "convert", "-U", "-f", from_format, "-O", to_format,
                       "/proc/self/fd/3", "/proc/self/fd/4"},
                      user, {from, to});
  });
  auto done = follow_writer(disk, child, directory, [] {});  // reaps the child
  if (::fchown(to, 0, 0) != 0 || ::fchmod(from, 0600) != 0)
    return errno_failure("restore the ownership of a disk in " + directory);
  return done;
}

status add_vm_to_archive(storage::image_writer& out, const container& c, const std::string& tree,
                         const std::string& name) {
  const auto files = files_of(c, tree);
  for (const auto& [file, content] : auxiliary_files(files))
    MUSTER_TRY(out.add_file(name + "/" + file, content));
  const storage::descriptor disk(
      ::open((files + root_name).c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  return disk.fd < 0 ? errno_failure("open " + files + root_name)
                     : out.add_disk(name + ".img", disk.fd);
}

/// Extracts the disks and auxiliary files of a VM and its snapshots from a backup.
/// @param trees the destination directories, keyed by disk name without ".img"
status extract_trees(const std::string& file, const string_map& trees,
                     const progress_callback& report) {
  auto all = storage::open_disk_archive(file);
  MUSTER_TRY(all);
  for (std::size_t small = 0;;) {
    const auto entry = all->next();
    if (!entry || !*entry) return entry ? ok() : status(entry.error());
    const auto name = storage::clean_name(archive_entry_pathname(*entry));
    if (!name || archive_entry_filetype(*entry) != AE_IFREG) continue;
    for (const auto& [from, to] : trees) {
      auto taken = *name == from + ".img"
                       ? storage::extract_disk(*all, *entry, to + root_name, report)
                       : ok();
      if (name->starts_with(from + "/") && is_auxiliary_file(name->substr(from.size() + 1)) &&
          ++small <= small_files_max * trees.size()) {
        const auto content = all->content(*entry, small_bytes_max);
        taken = content ? write_auxiliary_file(to, name->substr(from.size() + 1), *content)
                        : content.error();
      }
      MUSTER_TRY(taken);
    }
  }
}

}  // namespace

status create_image_rootfs() {
  const storage::descriptor from(::open(storage::disk_name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (from.fd < 0) return ok();
  std::string head(512, '\0');
  head.resize(storage::read_at(from.fd, 0, head.data(), head.size()).value_or(0));
  MUSTER_TRY(storage::check_disk_head(head));
  if (::mkdir("rootfs", 0700) != 0)
    return errno_failure("create the rootfs directory for the image");
  const auto path = std::string("rootfs") + root_name;
  const storage::descriptor to(::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  MUSTER_TRY(convert_disk(from.fd, "qcow2", to.fd, "raw", "."));
  ::unlink(storage::disk_name);
  return copy_auxiliary_files(".", "rootfs");
}

status grow_root(const std::string& tree, std::uint64_t bytes) {
  const storage::descriptor disk(
      ::open((tree + root_name).c_str(), O_WRONLY | O_NOFOLLOW | O_CLOEXEC));
  if (disk.fd < 0)
    return fail(errc::refused,
                "the instance's files are not on this member: missing " + tree + root_name);
  if (static_cast<std::uint64_t>(::lseek(disk.fd, 0, SEEK_END)) >= bytes) return ok();
  if (::ftruncate(disk.fd, static_cast<off_t>(bytes)) == 0 && ::fsync(disk.fd) == 0) return ok();
  return errno_failure("resize " + tree + root_name);
}

status copy_auxiliary_files(const std::string& from, const std::string& to) {
  for (const auto& [name, content] : auxiliary_files(from))
    MUSTER_TRY(write_auxiliary_file(to, name, content));
  return ok();
}

status pack_vm_image(const box::publish& request) {
  const auto files = files_of(request.target);
  const auto directory = container_directory(request.target.data_dir, request.target.id);
  const storage::descriptor from(
      ::open((files + root_name).c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  const storage::descriptor to(::open(directory.c_str(), O_RDWR | O_TMPFILE | O_CLOEXEC, 0600));
  if (from.fd < 0 || to.fd < 0) return errno_failure("copy " + files + root_name);
  if (!request.omits_root) MUSTER_TRY(convert_disk(from.fd, "raw", to.fd, "qcow2", directory));
  if (request.omits_metadata)
    return storage::read_all(to.fd, "the converted disk", [](std::string_view part) {
      return storage::write_all(STDOUT_FILENO, part) ? ok()
                                                     : status(errno_failure("write the image"));
    });
  auto out = storage::image_writer::begin(STDOUT_FILENO, request.compression);
  MUSTER_TRY(out);
  MUSTER_TRY(out->add_file("metadata.yaml", request.metadata));
  for (const auto& [name, text] : templates_of(request.target))
    MUSTER_TRY(out->add_file("templates/" + name, text));
  if (!request.omits_root) MUSTER_TRY(out->add_disk(storage::disk_name, to.fd, false));
  return out->finish();
}

status pack_vm_backup(const box::backup& request) {
  auto out = storage::image_writer::begin(STDOUT_FILENO, request.compression);
  MUSTER_TRY(out);
  MUSTER_TRY(out->add_file("backup/index.yaml", request.index));
  MUSTER_TRY(out->add_file("backup/virtual-machine/backup.yaml", request.config));
  for (const auto& [name, tree] : request.snapshots)
    MUSTER_TRY(
        add_vm_to_archive(*out, request.target, tree, "backup/virtual-machine-snapshots/" + name));
  MUSTER_TRY(add_vm_to_archive(*out, request.target, request.tree, "backup/virtual-machine"));
  MUSTER_TRY(add_directories(*out, request.directories));
  return out->finish();
}

status extract_vm_backup(const box::unpack_backup& request, const progress_callback& report) {
  const auto directory = container_directory(request.target.data_dir, request.target.id) + "/";
  string_map trees;
  std::error_code failed;
  for (const auto& [name, tree] : request.trees) {
    const auto unfinished = directory + tree + ".new";
    storage::remove_tree(unfinished, failed);
    fs::create_directories(fs::path(unfinished).parent_path(), failed);
    const auto files = begin_files(unfinished);
    MUSTER_TRY(files);
    if (::mkdir(files->c_str(), 0700) != 0) return errno_failure("create " + *files);
    trees[name] = *files;
  }
  const storage::write_error_watch disk(directory);
  MUSTER_TRY(extract_trees(request.file, trees, report));
  // After a power cut, a tree that has its name counts as complete.
  MUSTER_TRY(disk.sync());
  // The instance's own directory is renamed last, after its snapshots.
  for (const auto& [name, tree] : request.trees) {
    const auto to = directory + tree;
    if (!path_exists(trees[name] + root_name))
      return fail(errc::bad_request,
                  "the backup contains no " + name + ".img: export it without --optimized-storage");
    if (storage::rename_tree(to + ".new", to) != 0) return errno_failure("create " + to);
  }
  return disk.sync();
}

status sanitize_received_files(const std::string& tree, bool keeps_memory) {
  const auto restrict_to_root = [](const fs::path& path, mode_t mode) {
    return ::chown(path.c_str(), 0, 0) == 0 && ::chmod(path.c_str(), mode) == 0;
  };
  std::error_code failed;
  if (!restrict_to_root(tree, 0700)) return errno_failure("change the owner of " + tree);
  for (const std::string below : {"", "templates/", "tpm/", "state/"}) {
    if (!path_exists(tree + "/" + below)) continue;
    for (const auto& entry : fs::directory_iterator(tree + "/" + below, failed)) {
      const auto name = below + entry.path().filename().string();
      const auto type = entry.symlink_status(failed).type();
      const bool is_directory = type == fs::file_type::directory;
      const bool is_expected =
          is_directory
              ? name == "templates" || name == "tpm" || (name == "state" && keeps_memory)
              : type == fs::file_type::regular &&
                    ("/" + name == root_name || below == "state/" ||
                     (is_auxiliary_file(name) && entry.file_size(failed) <= small_bytes_max));
      if (!is_expected) fs::remove_all(entry.path(), failed);
      if (failed || (is_expected && !restrict_to_root(entry.path(), is_directory ? 0700 : 0600)))
        return errno_failure("check the received file " + name);
    }
    if (failed) return errno_failure("read " + tree);
  }
  if (::rename((tree + saved_state_name).c_str(), (tree + received_state_name).c_str()) != 0 &&
      errno != ENOENT)
    return errno_failure("rename the received memory");
  return path_exists(tree + root_name) ? ok()
                                       : fail(errc::bad_request, "the remote server sent no disk");
}

}  // namespace muster::instances::vms
