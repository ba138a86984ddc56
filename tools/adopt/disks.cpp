#include "tools/adopt/disks.hpp"

#include "actors/host/process/process.hpp"
#include "tools/adopt/archives.hpp"
#include "tools/adopt/disk_checks.hpp"
#include "tools/adopt/file_types.hpp"

#include <archive.h>

#include <cstring>
#include <filesystem>
#include <fstream>

namespace muster::adopt {

namespace {

using namespace std::chrono_literals;

result<std::string> qemu_img(std::vector<std::string> words) {
  words.insert(words.begin(), "qemu-img");
  auto said = host::run_program(words, 24h, "qemu-utils");
  // Both `run_program` and qemu-img put this prefix before an error, so one copy is removed.
  constexpr std::string_view prefix = "qemu-img: ";
  if (said || said.error().detail.find(prefix, 1) != prefix.size()) return said;
  return fail(said.error().code, said.error().detail.substr(prefix.size()));
}

/// Returns whether the first sectors of a disk declare an EFI system partition. Returns nothing if
/// the disk has no boot sector.
std::optional<bool> has_efi_partition(const std::string& head) {
  constexpr std::size_t first_type = 450;
  constexpr std::size_t entry = 16;
  constexpr std::size_t mark_at = 510;
  constexpr std::string_view in_gpt(
      "\x28\x73\x2a\xc1\x1f\xf8\xd2\x11\xba\x4b\x00\xa0\xc9\x3e\xc9\x3b", 16);
  if (head.size() < mark_at + 2 || head.substr(mark_at, 2) != "\x55\xaa") return std::nullopt;
  for (std::size_t at = first_type; at < mark_at; at += entry)
    if (head[at] == '\xef') return true;
  return head.find(in_gpt) != std::string::npos;
}

/// Checks that all extents of a VMDK disk are .vmdk files in the disk's own directory. Otherwise
/// the descriptor could name any file of this server as a part of the disk.
status check_extents(const json_object& about, const std::filesystem::path& file) {
  const auto data = about.object("format-specific").object("data");
  for (const auto& part : data.objects("extents").value_or(std::vector<json_object>{})) {
    const std::filesystem::path at = part.text("filename");
    std::error_code unknown;
    const bool is_beside = at.parent_path() == file.parent_path() && has_extension(at, ".vmdk") &&
                           !std::filesystem::is_symlink(at, unknown);
    if (at != file && !is_beside)
      return fail(errc::bad_request, "the disk needs " + at.string() +
                                         ", which is not a .vmdk file in the same directory");
  }
  return ok();
}

/// Adds a warning to `left_out` for each VMware snapshot file next to the disk. After a snapshot,
/// VMware writes to NAME-000001.vmdk, so NAME.vmdk lacks the newer data.
void warn_of_snapshot_files(const std::filesystem::path& file, std::vector<std::string>& left_out) {
  constexpr std::size_t digits = 6;
  if (!has_extension(file, ".vmdk")) return;
  auto stem = file.stem().string();
  if (stem.ends_with("-flat")) stem.resize(stem.rfind('-'));
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator(file.parent_path(), none))
    if (const auto other = entry.path().stem().string();
        has_extension(entry.path(), ".vmdk") && other.size() == stem.size() + 1 + digits &&
        other.starts_with(stem + "-") &&
        other.find_first_not_of("0123456789", stem.size() + 1) == std::string::npos)
      left_out.push_back("the newer data in the snapshot file " + entry.path().filename().string() +
                         ": delete the snapshots in VMware first");
}

status decompress(const adopt_context& with, disk_file& disk) {
  const auto in = open_archive(disk.path, false);
  MUSTER_TRY(in);
  if (archive_filter_code(in->get(), 0) == ARCHIVE_FILTER_NONE) return ok();
  MUSTER_TRY(check_gzip_checksum(disk.path));
  const auto scratch = scratch_file(with);
  MUSTER_TRY(scratch);
  disk.unpacked = std::make_shared<storage::descriptor>(*scratch);
  disk.path = path_of(*scratch);
  return write_sparse(in->get(), *scratch, with.work_dir);
}

/// Returns whether the file ends with a VHD footer. qemu-img detects a fixed-size VHD as raw, and
/// would treat the footer as data.
bool has_vhd_footer(const std::string& file) {
  constexpr std::streamoff footer_bytes = 512;
  std::string mark(8, '\0');
  std::ifstream in(file, std::ios::binary);
  in.seekg(-footer_bytes, std::ios::end)
      .read(mark.data(), static_cast<std::streamsize>(mark.size()));
  return mark == "conectix";
}

result<std::string> first_sectors(const adopt_context& with, const disk_file& disk) {
  const auto scratch = scratch_file(with);
  MUSTER_TRY(scratch);
  const storage::descriptor raw(*scratch);
  const auto read = qemu_img({"dd", "-f", disk.format, "-O", "raw", "bs=65536", "count=1",
                              "if=" + disk.path, "of=" + path_of(raw.fd)});
  MUSTER_TRY(read);
  std::string head(1U << 16, '\0');
  head.resize(storage::read_at(raw.fd, 0, head.data(), head.size()).value_or(0));
  return head;
}

}  // namespace

status write_sparse(archive* from, int to, const std::string& work_dir) {
  constexpr std::size_t piece = 1U << 16;
  constexpr off_t bytes_max = off_t{16} << 40;
  const auto not_written = [&] {
    return fail(errc::refused, "Cannot write to " + work_dir + ": " + std::strerror(errno) +
                                   "; choose another --work-dir");
  };
  for (off_t at = 0; at <= bytes_max;) {
    const auto part = read_bytes(from, piece);
    MUSTER_TRY(part);
    if (part->empty()) return ::ftruncate(to, at) == 0 ? ok() : status(not_written());
    const bool is_zero =
        part->front() == 0 && std::memcmp(part->data(), part->data() + 1, part->size() - 1) == 0;
    if (!is_zero &&
        ::pwrite(to, part->data(), part->size(), at) != static_cast<ssize_t>(part->size()))
      return not_written();
    at += static_cast<off_t>(part->size());
  }
  return fail(errc::bad_request, "The archive unpacks to a file of more than 16 TiB");
}

result<disk_file> inspect_disk(const adopt_context& with, const std::string& file,
                               std::vector<std::string>& left_out) {
  constexpr std::uint64_t sector = 512;
  // The path is made absolute, so that qemu-img cannot read a protocol prefix into the name.
  disk_file disk{std::filesystem::absolute(file), ""};
  warn_of_snapshot_files(disk.path, left_out);
  MUSTER_TRY(decompress(with, disk));
  auto said = qemu_img({"info", "--output=json", disk.path});
  auto about = said ? json_object::parse(*said) : said.error();
  if (about && about->text("format") == "raw" && has_vhd_footer(disk.path)) {
    said = qemu_img({"info", "-f", "vpc", "--output=json", disk.path});
    about = said ? json_object::parse(*said) : said.error();
  }
  MUSTER_TRY(about);
  if (about->has("backing-filename") ||
      about->object("format-specific").object("data").has("data-file"))
    return fail(errc::bad_request, "the disk needs another file: merge them with qemu-img convert");
  MUSTER_TRY(check_extents(*about, disk.path));
  for (const auto& one : about->objects("snapshots").value_or(std::vector<json_object>{}))
    left_out.push_back("the disk's internal snapshot " + one.text("name"));
  disk.format = about->text("format");
  disk.bytes = static_cast<std::uint64_t>(about->number("virtual-size"));
  const auto head = first_sectors(with, disk);
  MUSTER_TRY(head);
  disk.has_efi = has_efi_partition(*head);
  disk.name = std::filesystem::path(file).filename();
  const bool is_raw = disk.format == "raw";
  MUSTER_TRY(is_raw ? check_not_an_archive(file, *head) : ok());
  MUSTER_TRY(check_not_truncated(file, disk, *about, *head));
  std::error_code is_device;
  if (const auto size = std::filesystem::file_size(disk.path, is_device);
      is_raw && !is_device && (size == 0 || size % sector != 0))
    return fail(errc::bad_request, file +
                                       " is neither a disk nor an archive of a known type: its "
                                       "size is not a multiple of 512 bytes");
  return disk;
}

status adopt_disk(const adopt_context& with) {
  const auto name = std::filesystem::path(with.what).stem();
  import_plan one{"", machine_type};
  const auto disk = inspect_disk(with, with.what, one.left_out);
  MUSTER_TRY(disk);
  if (!disk->has_efi && with.firmware.empty())
    return fail(errc::bad_request, with.what +
                                       " is not a bootable disk, a Proxmox backup or an Incus "
                                       "export. If it is a disk, add --firmware");
  one.name = instance_name_for(disk->unpacked ? name.stem() : name);
  set_firmware(with, disk->has_efi == true, one);
  if (!with.network.empty()) one.devices["eth0"] = {{"type", "nic"}};
  return adopt_vm(with, std::move(one), {*disk});
}

}  // namespace muster::adopt
