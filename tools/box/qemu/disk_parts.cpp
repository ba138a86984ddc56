#include "tools/box/qemu/disk_parts.hpp"

#include "actors/host/qemu/running_vm.hpp"
#include "actors/host/tree.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/differences/file_systems.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/qemu/changed_blocks.hpp"
#include "tools/box/qemu/disk_copies.hpp"
#include "tools/box/qemu/lifecycle.hpp"

#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

constexpr std::uint64_t part_bytes = 4U << 20;

/// The parts of one disk. All have the same size, because the last part is padded with zeros.
struct part_list {
  std::uint64_t version = 0;
  std::map<std::uint64_t, std::uint64_t> digests;  ///< by part number
};

std::string part_path(const std::string& directory, std::uint64_t number, std::uint64_t digest) {
  return directory + "/" + std::to_string(number) + "-" + std::to_string(digest);
}

bool write_without_zeros(int file, std::uint64_t offset, std::string_view data) {
  constexpr std::size_t piece_bytes = 32U << 10;
  for (std::size_t at = 0; at < data.size(); at += piece_bytes)
    if (const auto piece = data.substr(at, piece_bytes);
        piece.find_first_not_of('\0') != piece.npos &&
        (::lseek(file, static_cast<off_t>(offset + at), SEEK_SET) < 0 ||
         !storage::write_all(file, piece)))
      return false;
  return true;
}

bool read_part(int file, std::uint64_t offset, std::string& to) {
  to.assign(part_bytes, '\0');
  return storage::read_at(file, offset, to.data(), to.size()).has_value();
}

/// Copies one part of a disk into `directory`, as a reflink where possible.
status stage_part(int disk, std::uint64_t number, const std::string& directory, part_list& list) {
  if (const auto old = list.digests.extract(number))
    ::unlink(part_path(directory, number, old.mapped()).c_str());
  const auto offset = number * part_bytes;
  if (const auto data = ::lseek(disk, static_cast<off_t>(offset), SEEK_DATA);
      data < 0 ? errno == ENXIO : static_cast<std::uint64_t>(data) >= offset + part_bytes)
    return ok();
  const auto unfinished = directory + "/new";
  const storage::descriptor file(
      ::open(unfinished.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  const file_clone_range range{disk, offset, part_bytes, 0};
  const bool is_cloned = ::ioctl(file.fd, FICLONERANGE, &range) == 0;
  std::string content;
  if (is_cloned ? !read_part(file.fd, 0, content)
                : !read_part(disk, offset, content) || !write_without_zeros(file.fd, 0, content))
    return errno_failure("copy a part of the disk to " + directory);
  report_progress();
  const bool is_empty = content.find_first_not_of('\0') == content.npos;
  if (!is_empty) list.digests[number] = storage::quick_digest(content, 0);
  if ((is_empty ? ::unlink(unfinished.c_str())
                : ::rename(unfinished.c_str(),
                           part_path(directory, number, list.digests[number]).c_str())) != 0)
    return errno_failure("write to " + directory);
  return storage::check_room(directory, 0);
}

status stage_changed_parts(const changing_disk& disk, const std::string& directory,
                           part_list& list) {
  struct stat about{};
  struct statfs pool{};
  if (::fstat(disk.pass.fd, &about) != 0 || ::statfs(directory.c_str(), &pool) != 0)
    return errno_failure("inspect " + disk.path);
  for (const auto& range : disk.pass.changed) {
    if (range.end == storage::byte_range{}.end) {
      list.digests.clear();
      MUSTER_TRY(storage::check_room(
          directory, storage::shares_blocks(pool)
                         ? 0
                         : static_cast<std::uint64_t>(about.st_blocks) * S_BLKSIZE));
    }
    const auto end = std::min(range.end, static_cast<std::uint64_t>(about.st_size));
    for (auto number = range.begin / part_bytes; number * part_bytes < end; ++number)
      MUSTER_TRY(stage_part(disk.pass.fd, number, directory, list));
  }
  list.version = disk.pass.version;
  return ok();
}

/// Adds the placeholders, and gives all parts the same size and time.
status complete_parts_of(const std::string& disk, const std::string& directory,
                         const part_list& list) {
  const timespec times[]{{1, 0}, {1, 0}};
  for (const auto& [number, digest] : list.digests) {
    const storage::descriptor file(
        ::open(part_path(directory, number, digest).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    if (file.fd < 0 || ::ftruncate(file.fd, part_bytes) != 0 || ::futimens(file.fd, times) != 0)
      return errno_failure("write to " + directory);
    if (number % 1024 == 0) report_progress();
  }
  struct stat about{};
  if (::stat(disk.c_str(), &about) != 0) return errno_failure("inspect " + disk);
  const std::pair<const char*, std::uint64_t> totals[]{{"/size", about.st_size},
                                                       {"/allocated", about.st_blocks * S_BLKSIZE},
                                                       {"/count", list.digests.size()}};
  for (const auto& [name, value] : totals)
    MUSTER_TRY(storage::write_passing_file(directory + name, std::to_string(value) + "\n"));
  return ok();
}

/// Returns the lists by block node; none if the file is missing or damaged.
std::map<std::string, part_list> load_part_lists(const std::string& path) {
  const storage::descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  storage::frame_reader in(file.fd);
  std::map<std::string, part_list> all;
  while (in.has_more()) {
    auto& list = all[std::string(in.text())];
    list.version = in.number();
    for (auto left = in.number(); left != 0 && in.is_good(); --left) {
      const auto number = in.number();
      list.digests[number] = in.number();
    }
  }
  if (!in.is_good()) all.clear();
  return all;
}

status store_part_lists(const std::string& path, const std::map<std::string, part_list>& all) {
  const storage::descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  storage::frame_writer out(storage::sink_of(file.fd));
  for (const auto& [node, list] : all) {
    out.text(node).number(list.version).number(list.digests.size());
    for (const auto& [number, digest] : list.digests) out.number(number).number(digest);
  }
  return out.end() ? ok() : errno_failure("write " + path);
}

}  // namespace

status stage_disk_parts(const box::stage_disk_parts& request) {
  const virtual_machine c(request.target);
  MUSTER_TRY(check_own_files(c));
  const auto has = running_hardware(c);
  if (!has) return fail(errc::changed, "the VM has stopped");
  const auto directory = container_directory(c.data_dir, c.id);
  auto lists = load_part_lists(parts_list_of(directory, request.reader));
  std::vector<changing_disk> disks;
  string_map staged;
  const auto add = [&](const std::string& node, const std::string& from, const std::string& to) {
    disks.push_back({node, from, part_bytes, lists[node].version});
    std::error_code reported_by_the_copy;
    std::filesystem::create_directories(staged[node] = to + parts_suffix, reported_by_the_copy);
  };
  ::mkdir(request.to.c_str(), 0700);
  add(root_node, files_of(c) + root_name, request.to + root_name);
  for (const auto& [from, files] : request.volumes)
    add(writing_node(*has, from), from + "/files/disk", files + "/disk");
  std::erase_if(lists, [&](const auto& one) { return !staged.contains(one.first); });
  const auto read_pass = [&]() -> status {
    for (const auto& disk : disks)
      MUSTER_TRY(stage_changed_parts(disk, staged[disk.node], lists[disk.node]));
    return ok();
  };
  const auto at_instant = [&](const std::function<status()>& fix_instant) {
    return while_guest_is_frozen(c, [&] {
      const auto fixed = fix_instant();
      return fixed ? copy_auxiliary_files(files_of(c), request.to) : fixed;
    });
  };
  MUSTER_TRY(read_changed_blocks(
      directory, disks,
      {request.reader, request.to, read_pass, [] { return report_progress(), ok(); }, at_instant}));
  for (const auto& disk : disks)
    MUSTER_TRY(complete_parts_of(disk.path, staged[disk.node], lists[disk.node]));
  return store_part_lists(parts_list_of(directory, request.reader) + ".next", lists);
}

status join_disk_parts(const std::string& disk) {
  const auto directory = disk + parts_suffix;
  std::error_code failed;
  if (!std::filesystem::is_directory(std::filesystem::symlink_status(directory, failed)))
    return ok();
  const auto damaged = [](const std::string& name) {
    return fail(errc::corrupt,
                "the disk part " + name + " of the backup is damaged: choose another backup");
  };
  const auto size = units::number(host::text_in(directory + "/size"), INT64_MAX);
  if (!size) return damaged("size");
  const auto names = host::names_in(directory);
  const auto count = std::ranges::count_if(
      names, [](const std::string& name) { return name.find('-') != name.npos; });
  // A missing part would otherwise be restored as zeros.
  const auto expected = units::number(host::text_in(directory + "/count"));
  if (!expected) return damaged("count");
  if (*expected != static_cast<std::uint64_t>(count))
    return fail(errc::corrupt, "the backup lacks parts of a disk: choose another backup");
  const storage::descriptor to(::open(disk.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (to.fd < 0) return errno_failure("create " + disk);
  std::string content;
  for (const auto& name : names) {
    const auto number = units::number(name.substr(0, name.find('-')));
    if (!number) continue;
    const auto path = directory + "/" + name;
    if (!read_part(storage::descriptor(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC)).fd,
                   0, content) ||
        path != part_path(directory, *number, storage::quick_digest(content, 0)))
      return damaged(name);
    ::unlink(path.c_str());
    if (!write_without_zeros(to.fd, *number * part_bytes, content))
      return errno_failure("write " + disk);
    report_progress();
  }
  std::filesystem::remove_all(directory, failed);
  return !failed && ::ftruncate(to.fd, static_cast<off_t>(*size)) == 0
             ? ok()
             : errno_failure("write " + disk);
}

}  // namespace muster::instances::vms
