#include "tools/adopt/disk_checks.hpp"

#include "actors/host/process/process.hpp"
#include "storage/images/parts/gzip_reader.hpp"

#include <fcntl.h>
#include <filesystem>

namespace muster::adopt {

namespace {

constexpr std::uint64_t sector_bytes = 512;

std::uint64_t little_endian(std::string_view bytes, std::size_t at, std::size_t size) {
  std::uint64_t n = 0;
  for (auto end = at + size; end > at && end <= bytes.size(); --end)
    n = n << 8 | static_cast<unsigned char>(bytes[end - 1]);
  return n;
}

/// Returns the number of sectors up to the end of the last partition, or 0 if `head` contains no
/// partition table.
std::uint64_t partitioned_sectors(std::string_view head) {
  constexpr std::size_t mbr_table = 446;
  constexpr std::size_t mbr_end = 510;
  constexpr std::size_t mbr_entry = 16;
  constexpr std::size_t gpt_entry = 128;
  constexpr std::uint64_t protective_type = 0xee;
  if (little_endian(head, mbr_end, 2) != 0xaa55) return 0;
  std::uint64_t end = 0;
  if (head.substr(sector_bytes).starts_with("EFI PART")) {
    const auto first = little_endian(head, sector_bytes + 72, 8);
    const auto count = std::min<std::uint64_t>(little_endian(head, sector_bytes + 80, 4), 128);
    if (first != 2 || little_endian(head, sector_bytes + 84, 4) != gpt_entry) return 0;
    for (std::size_t n = 0, at = first * sector_bytes; n < count; ++n, at += gpt_entry)
      if (little_endian(head, at, 8) != 0) end = std::max(end, little_endian(head, at + 40, 8) + 1);
    return end;
  }
  for (auto at = mbr_table; at < mbr_end; at += mbr_entry) {
    // An invalid status byte means that the sector holds boot code instead of a partition table.
    if ((little_endian(head, at, 1) & 0x7f) != 0) return 0;
    if (const auto type = little_endian(head, at + 4, 1); type != 0 && type != protective_type)
      end = std::max(end, little_endian(head, at + 8, 4) + little_endian(head, at + 12, 4));
  }
  return end;
}

/// Returns whether the file is smaller than `bytes`. A block device has no file size, and counts as
/// long enough.
bool is_shorter(const std::string& file, std::uint64_t bytes) {
  std::error_code unknown;
  const auto size = std::filesystem::file_size(file, unknown);
  return !unknown && size < bytes;
}

/// Returns the size that the header of a VDI file implies.
std::uint64_t vdi_bytes(const std::string& file) {
  std::string header(sector_bytes, '\0');
  const storage::descriptor in(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  header.resize(storage::read_at(in.fd, 0, header.data(), header.size()).value_or(0));
  const auto data_offset = little_endian(header, 0x158, 4);
  return data_offset + little_endian(header, 0x178, 4) * little_endian(header, 0x184, 4);
}

/// Returns the first error that `qemu-img check` reports. Leaked clusters are harmless.
result<std::string> first_table_error(const disk_file& disk) {
  if (disk.format != "qcow2" && disk.format != "vmdk") return std::string{};
  const auto checked = host::run_program({"qemu-img", "check", "-f", disk.format, disk.path},
                                         std::chrono::hours(24), "qemu-utils");
  if (checked) return std::string{};
  const auto& text = checked.error().detail;
  if (const auto at = text.find("ERROR"); at != std::string::npos)
    return text.substr(at, text.find('\n', at) - at);
  if (text.find("Leaked cluster") != std::string::npos) return std::string{};
  return checked.error();
}

}  // namespace

status check_gzip_checksum(const std::string& file) {
  const storage::descriptor in(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  std::string block(storage::gzip_reader::magic.size(), '\0');
  if (!storage::read_at(in.fd, 0, block.data(), block.size()) ||
      block != storage::gzip_reader::magic)
    return ok();
  block.resize(1U << 18);
  std::uint64_t at = 0;
  storage::gzip_reader reader([&]() -> result<std::string_view> {
    const auto n = storage::read_at(in.fd, at, block.data(), block.size());
    if (!n) return fail(errc::unavailable, "it cannot be read");
    at += *n;
    return std::string_view(block.data(), *n);
  });
  for (;;) {
    const auto part = reader.next();
    if (!part) return fail(part.error().code, "Cannot adopt " + file + ": " + part.error().detail);
    if (part->empty()) return ok();
  }
}

status check_not_truncated(const std::string& name, const disk_file& disk, const json_object& about,
                           std::string_view head) {
  const auto damaged = [&](const std::string& why) {
    return fail(errc::bad_request, "Cannot adopt " + name + ": it is truncated or damaged (" + why +
                                       "). Copy it again from its source");
  };
  const auto error = first_table_error(disk);
  if (!error || !error->empty()) return error ? damaged(*error) : error.error();
  if (disk.format == "vdi" && is_shorter(disk.path, vdi_bytes(disk.path)))
    return damaged("the file ends before its last block");
  const auto data = about.object("format-specific").object("data");
  for (const auto& part : data.objects("extents").value_or(std::vector<json_object>{}))
    if (!part.has("cluster-size") &&
        is_shorter(part.text("filename"), static_cast<std::uint64_t>(part.number("virtual-size"))))
      return damaged(part.text("filename") + " is shorter than its descriptor says");
  if (partitioned_sectors(head) > disk.bytes / sector_bytes)
    return damaged("a partition ends beyond the disk");
  return ok();
}

}  // namespace muster::adopt
