#include "schemas/basic/architectures.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/images/harmless_devices.hpp"
#include "storage/images/image_files.hpp"
#include "storage/images/left_out.hpp"
#include "storage/images/parts/deferred_acls.hpp"
#include "storage/images/parts/modest_yaml.hpp"
#include "storage/images/parts/unpacked_file.hpp"
#include "storage/images/tarball.hpp"

#include <algorithm>
#include <array>
#include <fcntl.h>
#include <filesystem>
#include <vector>

namespace muster::storage {

namespace {

constexpr std::size_t metadata_bytes_max = 1u << 20;

bool is_architecture(std::string_view name) {
  constexpr std::array<std::string_view, 14> known{
      "i686",  "x86_64",  "armv6l", "armv7l", "armv8l", "aarch64", "ppc",
      "ppc64", "ppc64le", "s390x",  "mips",   "mips64", "riscv32", "riscv64"};
  return std::find(known.begin(), known.end(), name) != known.end() || name == "loongarch64";
}

/// A value that is missing is empty.
std::string text_of(const YAML::Node& node) {
  return node.IsNull() ? std::string{} : node.as<std::string>();
}

/// Seconds since 1970; so many that they can only be milliseconds are those. 0: it is not known.
std::uint64_t moment_ms(const YAML::Node& node) {
  constexpr std::uint64_t year_9999 = 253'402'300'799;
  if (!node || node.IsNull()) return 0;
  const auto n = node.as<std::uint64_t>();
  return n > year_9999 ? std::min(n, year_9999 * 1000) : n * 1000;
}

result<image_metadata> parse_metadata(const std::string& content) try {
  const auto yaml = load_modest_yaml(content);
  image_metadata m;
  if (!yaml.IsMap() || !yaml["architecture"])
    return fail(errc::bad_request, "Missing \"architecture\" in metadata.yaml");
  m.architecture = architectures::kernel_name(text_of(yaml["architecture"]));
  if (!is_architecture(m.architecture))
    return fail(errc::bad_request,
                "The architecture isn't supported: " + m.architecture.substr(0, 64));
  m.made_ms = moment_ms(yaml["creation_date"]);
  m.expires_ms = moment_ms(yaml["expiry_date"]);
  if (const auto properties = yaml["properties"]; properties && properties.IsMap())
    for (const auto& p : properties) m.properties[p.first.as<std::string>()] = text_of(p.second);
  return m;
} catch (const YAML::Exception& e) {
  return fail(errc::bad_request, "Could not parse metadata.yaml: " + yaml_fault(e));
}

struct writer_free {
  void operator()(archive* a) const { archive_write_free(a); }
};
using writer = std::unique_ptr<archive, writer_free>;

failure write_failure(archive* a, const std::string& name) {
  const char* why = archive_error_string(a);
  return fail(errc::bad_request, "the image contains a file that cannot be unpacked: " + name +
                                     ": " + (why ? why : "damaged"));
}

/// A tarball of an image. That of the root has the names that the root sees.
struct part {
  file_part file;
  bool is_root = false;
  bool keeps_layers = false;
  bool is_disk = false;  ///< no tarball
  bool is_backup = false;
  left_out_report* left_out = nullptr;
  bool may_create_devices = false;
};

constexpr std::string_view disk_mark = "QFI\xfb";
constexpr std::size_t disk_head_bytes = 104;

std::string head_of(const file_part& of) {
  const descriptor file(::open(of.path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string head(disk_head_bytes, '\0');
  head.resize(read_at(file.fd, of.from, head.data(), head.size()).value_or(0));
  return head;
}

result<std::vector<part>> parts_of(const std::string& path, std::uint64_t root_at) {
  std::error_code failed;
  const std::uint64_t bytes = std::filesystem::file_size(path, failed);
  if (failed) return fail(errc::unavailable, path + ": " + failed.message());
  if (root_at == 0) return std::vector<part>{{{path, 0, bytes}}};
  if (root_at >= bytes) return fail(errc::bad_request, "the image has no root file system");
  const file_part root{path, root_at, bytes - root_at};
  return std::vector<part>{{{path, 0, root_at}},
                           {root, true, false, head_of(root).starts_with(disk_mark)}};
}

/// Where it lies in the image.
result<std::string> place_of(const part& of, const char* name) {
  auto clean = clean_name(name);
  if (!clean || !of.is_root) return clean;
  return clean->empty() ? "rootfs" : "rootfs/" + *clean;
}

/// Puts the names right and says whether the entry is to be unpacked.
result<bool> is_wanted(const part& of, archive_entry* e) {
  auto name = place_of(of, archive_entry_pathname(e));
  if (!name) return name.error();
  if (!is_part_of_image(*name)) return false;
  const auto type = archive_entry_filetype(e);
  const char* link = archive_entry_hardlink(e);
  const bool is_directory = type == AE_IFDIR && !link;
  if ((*name == "rootfs" || *name == "templates") && !is_directory)
    return fail(errc::bad_request, "the image's " + *name + " is not a directory");
  if ((*name == "metadata.yaml" || name->starts_with(disk_name)) &&
      (type != AE_IFREG || link || name->find('/') != std::string::npos))
    return fail(errc::bad_request, "the image's " + *name + " is not a file");
  archive_entry_set_pathname(e, name->c_str());
  if (link) {
    auto target = place_of(of, link);
    if (!target) return target.error();
    if (!target->starts_with("rootfs/") && !target->starts_with("templates/"))
      return fail(errc::bad_request,
                  "the image contains a link that must not be unpacked: " + *name);
    archive_entry_set_hardlink(e, target->c_str());
  }
  // Devices come from the container's own /dev. The one without a number is none: overlayfs notes
  // so that a file was deleted.
  const bool is_deleted = of.keeps_layers && type == AE_IFCHR && archive_entry_rdev(e) == 0;
  const bool is_visible =
      of.may_create_devices && name->starts_with("rootfs/") && !name->starts_with("rootfs/dev/");
  const bool is_permitted =
      (of.is_backup || is_visible) && type == AE_IFCHR && is_harmless_device(archive_entry_rdev(e));
  return is_deleted || is_permitted || (type != AE_IFCHR && type != AE_IFBLK);
}

struct findings {
  std::optional<image_metadata> metadata;
  bool has_root = false;
  std::optional<std::string> disk_head{};
  std::string runtime_config{};
  std::set<std::string> left_out{};
  std::uint64_t bytes = 0;  ///< of disk space
  std::string last_directory{};
};

/// Returns about how much disk space an entry needs without its data. That includes the parent
/// directories which the archive does not list before the entry.
std::uint64_t overhead_of(archive_entry* e, std::string& last_directory) {
  constexpr std::uint64_t inode_bytes = 256;
  constexpr std::uint64_t block_bytes = 4096;
  constexpr std::size_t inline_link_bytes = 60;
  std::string directory = archive_entry_pathname(e);
  if (archive_entry_filetype(e) == AE_IFDIR) directory += '/';
  directory.resize(directory.rfind('/') + 1);
  const auto differs = std::ranges::mismatch(directory, last_directory).in1;
  auto blocks = static_cast<std::uint64_t>(std::count(differs, directory.end(), '/'));
  last_directory = std::move(directory);
  const char* link = archive_entry_symlink(e);
  if (link && std::string_view(link).size() >= inline_link_bytes) ++blocks;
  if (archive_entry_xattr_count(e) != 0) ++blocks;
  return inode_bytes + blocks * block_bytes;
}

/// Returns the bytes of the disk blocks that a part of a file adds to the parts before it.
/// @param end of the blocks that are counted already
std::uint64_t added_block_bytes(std::uint64_t at, std::uint64_t size, std::uint64_t& end) {
  constexpr std::uint64_t block_bytes = 4096;
  const auto begin = std::max(end, at / block_bytes * block_bytes);
  end = std::max(begin, (at + size + block_bytes - 1) / block_bytes * block_bytes);
  return end - begin;
}

/// Returns the virtual size in a qcow2 header.
std::uint64_t virtual_size_of(std::string_view head) {
  constexpr std::size_t size_at = 24;
  std::uint64_t size = 0;
  for (const char byte : head.substr(size_at, 8))
    size = size << 8 | static_cast<unsigned char>(byte);
  return size;
}

/// Lists an entry that is not unpacked, if a container would otherwise see it.
void list_dropped_device(std::string_view name, std::set<std::string>& left_out) {
  constexpr std::string_view root = "rootfs";
  if (name.starts_with("rootfs/") && !name.starts_with("rootfs/dev/") &&
      left_out.size() < left_out_entries_max)
    left_out.insert(left_out_entry("device file", name.substr(root.size())));
}

status inspect(const part& of, const unpack_budget& budget, findings& found) {
  if (of.is_disk) return found.disk_head = head_of(of.file), ok();
  auto t = tarball::open(of.file, budget);
  if (!t) return t.error();
  for (bool any = false;; any = true) {
    auto e = t->next();
    if (!e && any) return e.error();
    if (!e || (!*e && !any)) return fail(errc::bad_request, "Unsupported compression");
    if (!*e) return ok();
    const auto wanted = is_wanted(of, *e);
    if (!wanted) return wanted.error();
    const std::string name = archive_entry_pathname(*e);
    if (!*wanted) list_dropped_device(name, found.left_out);
    found.bytes += overhead_of(*e, found.last_directory);
    found.has_root = found.has_root || name.starts_with("rootfs/") ||
                     (name == "rootfs" && archive_entry_filetype(*e) == AE_IFDIR);
    if (const auto clean = clean_name(name.c_str()); clean && *clean == "config.json") {
      auto content = t->content(*e, metadata_bytes_max);
      if (!content) return content.error();
      found.runtime_config = *std::move(content);
      continue;
    }
    if (name != "metadata.yaml" || found.metadata) {
      // Read, not skipped: what is decompressed is counted on the way.
      std::string head;
      std::uint64_t counted_to = 0;
      auto whole = t->blocks([&](std::string_view block, la_int64_t at) {
        found.bytes += added_block_bytes(static_cast<std::uint64_t>(at), block.size(), counted_to);
        if (name == disk_name && static_cast<std::size_t>(at) == head.size())
          head.append(block.substr(0, disk_head_bytes - head.size()));
        return ok();
      });
      if (!whole) return whole;
      if (name == disk_name) found.disk_head = head;
      continue;
    }
    auto content = t->content(*e, metadata_bytes_max);
    if (!content) return content.error();
    auto m = parse_metadata(*content);
    if (!m) return m.error();
    found.metadata = *std::move(m);
  }
}

}  // namespace

status check_disk_head(std::string_view head) {
  constexpr std::size_t backing_at = 8;
  constexpr std::size_t version_end = 7;
  constexpr std::size_t features_end = 79;
  constexpr char data_elsewhere = 4;
  if (head.size() < disk_head_bytes || !head.starts_with(disk_mark))
    return fail(errc::bad_request,
                "the image's disk is not a qcow2 file: convert it with qemu-img convert -O qcow2");
  if (head.substr(backing_at, 8).find_first_not_of('\0') != std::string_view::npos ||
      (head[version_end] > 2 && (head[features_end] & data_elsewhere) != 0))
    return fail(
        errc::bad_request,
        "the image's disk depends on another file: flatten it with qemu-img convert -O qcow2");
  return ok();
}

namespace {

result<image_metadata> inspect_parts(const std::string& path, const unpack_budget& budget,
                                     std::uint64_t root_at, findings& found) {
  const auto parts = parts_of(path, root_at);
  if (!parts) return parts.error();
  for (auto p : *parts) {
    p.may_create_devices = true;
    if (auto good = inspect(p, budget, found); !good) return good.error();
  }
  if (!found.metadata) return fail(errc::bad_request, "Metadata tarball is missing metadata.yaml");
  if (found.disk_head) {
    if (found.has_root)
      return fail(errc::bad_request, "the image has both a rootfs directory and a disk");
    if (auto good = check_disk_head(*found.disk_head); !good) return good.error();
    found.metadata->is_disk = true;
    found.bytes = std::max(found.bytes, virtual_size_of(*found.disk_head));
  } else if (!found.has_root)
    return fail(errc::bad_request, "the image has no rootfs directory");
  found.metadata->runtime_config = std::move(found.runtime_config);
  found.metadata->unpacked_bytes = found.bytes;
  return *std::move(found.metadata);
}

}  // namespace

result<image_metadata> inspect_image(const std::string& path, const unpack_budget& budget,
                                     std::uint64_t root_at) {
  findings found;
  return inspect_parts(path, budget, root_at, found);
}

result<image_metadata> inspect_image_for_import(const std::string& path, std::uint64_t root_at,
                                                std::set<std::string>& left_out) {
  findings found;
  auto metadata = inspect_parts(path, {}, root_at, found);
  left_out = std::move(found.left_out);
  return metadata;
}

namespace {

/// Asks for room before each piece is written.
class pieces {
public:
  explicit pieces(const std::function<status(std::uint64_t)>& has_room) : has_room_(has_room) {}
  status spend(std::uint64_t bytes) {
    written_ += bytes;
    if (!has_room_ || written_ < checked_) return ok();
    checked_ = written_ + piece_bytes;
    return has_room_(piece_bytes);
  }

private:
  static constexpr std::uint64_t piece_bytes = 16u << 20;
  const std::function<status(std::uint64_t)>& has_room_;
  std::uint64_t written_ = 0;
  std::uint64_t checked_ = 0;
};

writer begin_unpacking(bool as_root) {
  writer w(archive_write_disk_new());
  int flags = ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_SECURE_SYMLINKS |
              ARCHIVE_EXTRACT_SECURE_NODOTDOT | ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS |
              ARCHIVE_EXTRACT_UNLINK;
  if (as_root) flags |= ARCHIVE_EXTRACT_OWNER | ARCHIVE_EXTRACT_XATTR | ARCHIVE_EXTRACT_ACL;
  archive_write_disk_set_options(w.get(), flags);
  return w;
}

status copy_disk(const file_part& of, pieces& room_for) {
  const descriptor from(::open(of.path.c_str(), O_RDONLY | O_CLOEXEC));
  const descriptor to(::open(disk_name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  std::string piece(1U << 20, '\0');
  for (std::uint64_t at = 0; at < of.bytes;) {
    const auto got = read_at(from.fd, of.from + at, piece.data(), piece.size()).value_or(0);
    if (auto room = room_for.spend(got); !room) return room;
    if (got == 0 || !write_all(to.fd, {piece.data(), got}))
      return fail(errc::unavailable, "the image's disk cannot be copied");
    at += got;
  }
  return ok();
}

/// Reports a file of a root file system that is not unpacked, or that has lost attributes.
/// @param attributes the number of the file's extended attributes in the archive
status report_losses(const part& of, archive_entry* e, bool is_unpacked, int attributes) {
  constexpr std::string_view root = "rootfs";
  const char* name = archive_entry_pathname(e);
  if (!of.left_out || !name || !std::string_view(name).starts_with("rootfs/")) return ok();
  if (!is_unpacked) return of.left_out->add("device file", name + root.size());
  if (archive_entry_xattr_count(e) == attributes) return ok();
  return of.left_out->add("privileged extended attributes of", name + root.size());
}

status unpack(const part& of, archive* w, const unpack_budget& budget, pieces& room_for,
              deferred_acls* acls, const shifted_owners& owners) {
  if (of.is_disk) return copy_disk(of.file, room_for);
  auto t = tarball::open(of.file, budget);
  if (!t) return t.error();
  constexpr std::uint64_t entry_bytes = 4096;  // of the file system, about
  for (;;) {
    auto e = t->next();
    if (!e) return e.error();
    if (!*e) return ok();
    auto wanted = is_wanted(of, *e);
    if (!wanted) return wanted.error();
    const int attributes = archive_entry_xattr_count(*e);
    keep_harmless_attributes(*e, of.keeps_layers);
    if (auto noted = report_losses(of, *e, *wanted, attributes); !noted) return noted;
    if (!*wanted) continue;
    owners.unshift(*e);
    if (auto noted = acls ? acls->add(*e) : ok(); !noted) return noted;
    if (auto room = room_for.spend(entry_bytes); !room) return room;
    const std::string name = archive_entry_pathname(*e);
    if (archive_write_header(w, *e) < ARCHIVE_WARN) return write_failure(w, name);
    unpacked_file file(w, name);
    auto copied = t->blocks([&](std::string_view block, la_int64_t offset) -> status {
      if (auto room = room_for.spend(block.size()); !room) return room;
      return file.write(block, offset) ? ok() : write_failure(w, name);
    });
    if (!copied) return copied;
    if (archive_write_finish_entry(w) < ARCHIVE_WARN) return write_failure(w, name);
  }
}

status unpack_parts(const std::string& path, bool as_root, const unpack_budget& budget,
                    const std::function<status(std::uint64_t)>& has_room, std::uint64_t root_at,
                    left_out_report* left_out, const shifted_owners& owners) {
  const auto parts = parts_of(path, root_at);
  if (!parts) return parts.error();
  const auto w = begin_unpacking(as_root);
  pieces room_for(has_room);
  deferred_acls acls;
  for (auto p : *parts) {
    p.is_root = p.is_root || budget.is_root;
    p.keeps_layers = budget.keeps_layers;
    p.is_backup = !budget.below.empty();
    p.left_out = left_out;
    p.may_create_devices = as_root;
    if (auto done = unpack(p, w.get(), budget, room_for, as_root ? &acls : nullptr, owners); !done)
      return done;
  }
  // This sets the modes of the directories, which would change their ACLs.
  if (archive_write_close(w.get()) < ARCHIVE_WARN) return write_failure(w.get(), "a directory");
  return acls.apply();
}

}  // namespace

status unpack_image(const std::string& path, bool as_root, const unpack_budget& budget,
                    const std::function<status(std::uint64_t)>& has_room, std::uint64_t root_at) {
  return unpack_parts(path, as_root, budget, has_room, root_at, nullptr, {});
}

status unpack_backup_directory(const std::string& path, bool as_root, const unpack_budget& budget,
                               const std::function<status(std::uint64_t)>& has_room,
                               left_out_report& report, const shifted_owners& owners) {
  return unpack_parts(path, as_root, budget, has_room, 0, &report, owners);
}

}  // namespace muster::storage
