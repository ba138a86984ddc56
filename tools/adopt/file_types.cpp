#include "tools/adopt/file_types.hpp"

#include "schemas/texts/saved_text.hpp"
#include "tools/adopt/vma.hpp"

#include <archive.h>
#include <archive_entry.h>

#include <fstream>

namespace muster::adopt {

namespace {

using namespace std::string_view_literals;
constexpr std::size_t head_bytes = 1U << 16;

struct signature {
  std::size_t offset;
  std::string_view bytes;
  const char* type;
  const char* advice;
};
constexpr const char* unpack_it = "unpack it, and adopt the disk or the .ovf or .vmx file in it";
constexpr signature foreign_types[]{
    {0, "PK\x03\x04"sv, "a ZIP archive", unpack_it},
    {0, "7z\xbc\xaf\x27\x1c"sv, "a 7-Zip archive", unpack_it},
    {0, "Rar!\x1a\x07"sv, "a RAR archive", unpack_it},
    {0, "07070"sv, "a cpio archive", unpack_it},
    {257, "ustar"sv, "a tar archive, but not an OVA, a Proxmox backup or an Incus export",
     unpack_it},
    {0, "\x89LZO"sv, "compressed with lzop", "install the Debian package lzop"},
    {0, "hsqs"sv, "a SquashFS image", "import it with incus image import"},
    {0, "MSWIM"sv, "a Windows image (WIM)", "install it in a new virtual machine"},
    {0, "btrfs-stream"sv, "a btrfs stream", "receive it, and adopt the disk in it"},
    {8, "\xac\xcb\xba\xf5\x02"sv, "a ZFS stream", "receive it, and adopt the volume"},
    {0x8001, "CD001"sv, "an ISO image", "import it with incus storage volume import --type iso"}};

/// Returns whether a tar archive has an OVF descriptor among its first files.
bool is_ova(const std::string& file) {
  constexpr int entries_max = 100;
  const auto in = open_archive(file, true);
  archive_entry* entry = nullptr;
  for (int n = 0;
       in && n < entries_max && archive_read_next_header(in->get(), &entry) == ARCHIVE_OK; ++n)
    if (const char* name = archive_entry_pathname(entry); name && has_extension(name, ".ovf"))
      return true;
  return false;
}

}  // namespace

result<std::string> first_bytes(const std::string& file, std::size_t size) {
  const auto in = open_archive(file, false);
  auto head = in ? read_bytes(in->get(), size) : in.error();
  if (head) return head;
  std::string plain(head_bytes, '\0');
  std::ifstream(file, std::ios::binary).read(plain.data(), head_bytes);
  MUSTER_TRY(check_not_an_archive(file, plain));
  return fail(errc::bad_request, "Cannot read " + file + ": " + head.error().detail);
}

status check_not_an_archive(const std::string& file, const std::string& head) {
  for (const auto& one : foreign_types)
    if (head.size() > one.offset && head.compare(one.offset, one.bytes.size(), one.bytes) == 0)
      return fail(errc::bad_request,
                  "Cannot adopt " + file + ": it is " + one.type + "; " + one.advice);
  return ok();
}

result<adopter> adopter_for_file(const std::string& file) {
  if (read_leading_entry(file, "backup/index.yaml")) return adopt_export;
  if (read_leading_entry(file, "etc/vzdump/pct.conf")) return adopt_proxmox_container;
  if (is_ova(file)) return adopt_ova;
  const auto head = first_bytes(file, head_bytes);
  MUSTER_TRY(head);
  if (head->starts_with(vma_mark)) return adopt_proxmox_vm;
  MUSTER_TRY(check_not_an_archive(file, *head));
  const bool is_utf16 = head->starts_with("\xff\xfe") || head->starts_with("\xfe\xff");
  if (!is_utf16 && head->find('\0') != std::string::npos) return adopt_disk;
  const auto text = "\n" + texts::normalize_saved_text(*head);
  const auto has = [&](const char* part) { return text.find(part) != std::string::npos; };
  const auto first = text.find_first_not_of(" \t\r\n");
  if (first != std::string::npos && text[first] == '<' && has("Envelope")) return adopt_ovf;
  const bool is_vmx =
      has("\nconfig.version") || has("\nvirtualHW.version") || has_extension(file, ".vmx");
  return is_vmx ? adopt_vmx : adopt_disk;
}

}  // namespace muster::adopt
