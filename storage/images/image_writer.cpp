#include "storage/images/image_writer.hpp"

#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/parts/modest_yaml.hpp"
#include "storage/images/tarball.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <fts.h>
#include <linux/limits.h>
#include <optional>
#include <sstream>
#include <sys/xattr.h>
#include <utility>
#include <vector>

namespace muster::storage {

namespace {

constexpr std::size_t read_bytes = 1u << 18;

struct compression {
  std::string_view name;
  int filter;
  int level_max;
  bool in_pieces = true;  ///< its streams may follow each other
  int level = -1;         ///< none: the usual one
};
constexpr std::array<compression, 7> compressions{{{"gzip", ARCHIVE_FILTER_GZIP, 9},
                                                   {"none", ARCHIVE_FILTER_NONE, -1, false},
                                                   {"zstd", ARCHIVE_FILTER_ZSTD, 19},
                                                   {"xz", ARCHIVE_FILTER_XZ, 9},
                                                   {"bzip2", ARCHIVE_FILTER_BZIP2, 9},
                                                   {"lzma", ARCHIVE_FILTER_LZMA, 9, false},
                                                   {"lz4", ARCHIVE_FILTER_LZ4, 9}}};
/// Programs that write the same on several processors.
constexpr std::pair<std::string_view, std::string_view> same_as[]{
    {"pigz", "gzip"}, {"pzstd", "zstd"}, {"pxz", "xz"}};

/// How many processors it may use, or what it says meanwhile, is no matter here.
bool is_of_speed(std::string_view option) {
  for (const std::string_view start : {"-T", "--threads=", "-q", "--quiet"})
    if (option.starts_with(start) &&
        option.find_first_not_of("0123456789", start.size()) == std::string_view::npos)
      return true;
  return false;
}

/// What an option says of the level; none: something else.
std::optional<int> level_in(std::string option, int most) {
  if (option == "--best") return most;
  if (option == "--fast") return 1;
  if (option.ends_with('e')) option.pop_back();  // xz -9e: takes longer for a little less
  const auto level = option.starts_with('-') ? units::number(option.substr(1)) : std::nullopt;
  return level && static_cast<std::int64_t>(*level) <= most
             ? std::optional(static_cast<int>(*level))
             : std::nullopt;
}

/// As programs are called: `gzip -9`. With `--rsyncable`, if two versions have most bytes in common
/// anyway.
std::optional<compression> find_compression(const std::string& command) {
  std::istringstream words(command);
  std::string name;
  words >> name;
  for (const auto& [program, what] : same_as)
    if (name == program) name = what;
  const auto* const at = std::find_if(compressions.begin(), compressions.end(),
                                      [&](const auto& c) { return c.name == name; });
  if (at == compressions.end()) return std::nullopt;
  auto how = *at;
  for (std::string option; words >> option;) {
    if ((option == "--rsyncable" && how.in_pieces) || is_of_speed(option)) continue;
    if (std::string processors; option == "-p" && words >> processors && units::number(processors))
      continue;
    const auto level = level_in(option, how.level_max);
    if (!level) return std::nullopt;
    how.level = *level;
  }
  return how;
}

la_ssize_t give_pieces(archive* a, void* to, const void* from, std::size_t size) {
  const auto taken =
      static_cast<compressed_pieces*>(to)->take({static_cast<const char*>(from), size});
  if (taken) return static_cast<la_ssize_t>(size);
  archive_set_error(a, EIO, "%s", taken.error().detail.c_str());
  return -1;
}

failure not_written(archive* a) {
  const char* why = archive_error_string(a);
  return fail(errc::unavailable,
              std::string("the image cannot be written: ") + (why ? why : "unknown"));
}

failure not_read(const std::string& name, const char* why) {
  return fail(errc::refused, "the file " + name + " cannot be read: " + why);
}

struct entry_free {
  void operator()(archive_entry* e) const { archive_entry_free(e); }
};
using entry = std::unique_ptr<archive_entry, entry_free>;

struct disk_free {
  void operator()(archive* a) const { archive_read_free(a); }
};
struct links_free {
  void operator()(archive_entry_linkresolver* l) const { archive_entry_linkresolver_free(l); }
};
struct fts_free {
  void operator()(FTS* f) const { ::fts_close(f); }
};

int by_name(const FTSENT** a, const FTSENT** b) {
  return std::strcmp((*a)->fts_name, (*b)->fts_name);
}

/// Replaces the ACLs of an entry by the kernel's extended attributes, because Incus unpacks
/// archives without `tar --acls`, and would drop the ACLs.
status store_acls_as_attributes(archive_entry* e, const FTSENT& file, const std::string& name) {
  if (archive_entry_acl_count(e, ARCHIVE_ENTRY_ACL_TYPE_POSIX1E) == 0) return ok();
  // Unpacking opens a file to set these attributes, which it must not do with a device.
  if (S_ISCHR(file.fts_statp->st_mode) || S_ISBLK(file.fts_statp->st_mode)) return ok();
  archive_entry_acl_clear(e);
  archive_entry_set_mode(e, file.fts_statp->st_mode);  // the group's bits are the ACL's mask again
  std::vector<char> value(XATTR_SIZE_MAX);
  for (const char* acl : {"system.posix_acl_access", "system.posix_acl_default"}) {
    const auto size = ::lgetxattr(file.fts_accpath, acl, value.data(), value.size());
    if (size < 0 && errno != ENODATA) return not_read(name, std::strerror(errno));
    if (size > 0)
      archive_entry_xattr_add_entry(e, acl, value.data(), static_cast<std::size_t>(size));
  }
  return ok();
}

/// One folder on its way into an archive.
class tree {
public:
  tree(archive* to, std::string name) : to_(to), name_(std::move(name)) {
    archive_read_disk_set_behavior(disk_.get(), ARCHIVE_READDISK_NO_FFLAGS);
    archive_entry_linkresolver_set_strategy(links_.get(), ARCHIVE_FORMAT_TAR_PAX_RESTRICTED);
  }

  status add() {
    char here[] = ".";
    char* roots[] = {here, nullptr};
    const std::unique_ptr<FTS, fts_free> walk(
        ::fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, by_name));
    if (!walk) return not_read(name_, std::strerror(errno));
    while (const auto* at = ::fts_read(walk.get())) {
      if (at->fts_info == FTS_DP) continue;
      if (at->fts_info == FTS_ERR || at->fts_info == FTS_DNR || at->fts_info == FTS_NS)
        return not_read(shown(*at), std::strerror(at->fts_errno));
      if (S_ISSOCK(at->fts_statp->st_mode)) continue;
      if (auto added = add(*at); !added) return added;
    }
    return errno == 0 ? ok() : status(not_read(name_, std::strerror(errno)));
  }

private:
  /// As it will be called in the archive.
  [[nodiscard]] std::string shown(const FTSENT& at) const {
    return name_ + std::string(at.fts_path + 1, at.fts_pathlen - 1u);
  }

  status add(const FTSENT& at) {
    const auto name = shown(at);
    const entry e(archive_entry_new());
    archive_entry_copy_sourcepath(e.get(), at.fts_accpath);
    archive_entry_set_pathname(e.get(), name.c_str());
    const descriptor file(S_ISREG(at.fts_statp->st_mode)
                              ? ::open(at.fts_accpath, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
                              : -1);
    if (S_ISREG(at.fts_statp->st_mode) && file.fd < 0) return not_read(name, std::strerror(errno));
    if (archive_read_disk_entry_from_file(disk_.get(), e.get(), file.fd, at.fts_statp) <
        ARCHIVE_WARN)
      return not_read(name, archive_error_string(disk_.get()));
    if (auto stored = store_acls_as_attributes(e.get(), at, name); !stored) return stored;
    return write(e.get(), file.fd, name);
  }

  /// Times of reading, numbers of files and the like would make each archive another.
  status write(archive_entry* e, int file, const std::string& name) {
    keep_harmless_attributes(e, true);  // who reads it decides
    archive_entry* none = nullptr;
    archive_entry_linkify(links_.get(), &e, &none);
    archive_entry_unset_atime(e);
    archive_entry_unset_ctime(e);
    archive_entry_unset_birthtime(e);
    archive_entry_set_dev(e, 0);
    archive_entry_set_ino64(e, 0);
    archive_entry_set_nlink(e, 1);
    if (archive_write_header(to_, e) < ARCHIVE_WARN) return not_written(to_);
    if (file < 0 || archive_entry_size(e) == 0) return ok();
    std::vector<char> part(read_bytes);
    for (;;) {
      const auto n = ::read(file, part.data(), part.size());
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) return not_read(name, std::strerror(errno));
      if (n == 0) return ok();
      if (archive_write_data(to_, part.data(), static_cast<std::size_t>(n)) < 0)
        return not_written(to_);
    }
  }

  archive* to_;
  std::string name_;
  std::unique_ptr<archive, disk_free> disk_{archive_read_disk_new()};
  std::unique_ptr<archive_entry_linkresolver, links_free> links_{archive_entry_linkresolver_new()};
};

}  // namespace

result<std::string> changed_metadata(const std::string& before, const metadata_changes& to) try {
  auto yaml = before.empty() ? YAML::Node(YAML::NodeType::Map) : load_modest_yaml(before);
  if (before.empty()) yaml["architecture"] = to.architecture;
  if (before.empty() || to.replaces_date) yaml["creation_date"] = to.made_s;
  if (to.expires_s != 0) yaml["expiry_date"] = to.expires_s;
  if (to.properties) yaml["properties"] = *to.properties;
  YAML::Emitter out;
  out << yaml;
  return std::string(out.c_str()) + "\n";
} catch (const YAML::Exception& e) {
  return fail(errc::corrupt, "the image's metadata.yaml cannot be read: " + yaml_fault(e));
}

bool is_compression(std::string_view name) {
  return name == "squashfs" || find_compression(std::string(name)).has_value();
}

void image_writer::free_archive::operator()(archive* a) const { archive_write_free(a); }

result<image_writer> image_writer::begin(int out, const std::string& compression) {
  const auto how = find_compression(compression);
  if (!how) return fail(errc::bad_request, "Invalid compression algorithm \"" + compression + "\"");
  image_writer w;
  w.a_.reset(archive_write_new());
  archive_write_set_format_pax_restricted(w.a_.get());
  archive_write_set_bytes_in_last_block(w.a_.get(), 1);  // nothing behind the end, in a pipe too
  if (how->in_pieces) {
    w.pieces_ = std::make_unique<compressed_pieces>(out, how->filter, how->level);
    archive_write_open(w.a_.get(), w.pieces_.get(), nullptr, give_pieces, nullptr);
    return w;
  }
  if (archive_write_add_filter(w.a_.get(), how->filter) != ARCHIVE_OK)
    return fail(errc::refused,
                "this server does not support the compression algorithm " + compression);
  set_level(w.a_.get(), how->level);
  archive_write_set_bytes_per_block(w.a_.get(),
                                    read_bytes);  // the default is 10 KiB for each write
  if (archive_write_open_fd(w.a_.get(), out) != ARCHIVE_OK) return not_written(w.a_.get());
  return w;
}

status image_writer::add_file(const std::string& name, const std::string& content) {
  const entry e(archive_entry_new());
  archive_entry_set_pathname(e.get(), name.c_str());
  archive_entry_set_filetype(e.get(), AE_IFREG);
  archive_entry_set_perm(e.get(), 0644);
  archive_entry_set_size(e.get(), static_cast<la_int64_t>(content.size()));
  if (archive_write_header(a_.get(), e.get()) < ARCHIVE_WARN ||
      archive_write_data(a_.get(), content.data(), content.size()) < 0)
    return not_written(a_.get());
  return ok();
}

status image_writer::add_disk(const std::string& name, int file, bool is_sparse) {
  const off_t size = ::lseek(file, 0, SEEK_END);
  if (size < 0) return not_read(name, std::strerror(errno));
  const entry e(archive_entry_new());
  archive_entry_set_pathname(e.get(), name.c_str());
  archive_entry_set_filetype(e.get(), AE_IFREG);
  archive_entry_set_perm(e.get(), 0600);
  archive_entry_set_size(e.get(), size);
  std::vector<std::pair<off_t, off_t>> filled;
  for (off_t at = 0; at < size;) {
    at = ::lseek(file, at, SEEK_DATA);
    if (at < 0 && errno != ENXIO) return not_read(name, std::strerror(errno));
    if (at < 0) break;  // the rest is a hole
    const off_t end = std::max(::lseek(file, at, SEEK_HOLE), at + 1);
    constexpr off_t hole_min = 1 << 20;  // readers take no endless list of them
    if (filled.empty() || at - filled.back().second >= std::max(hole_min, size >> 15))
      filled.emplace_back(at, end);
    at = filled.back().second = end;
  }
  if (!is_sparse) filled = {{0, size}};
  if (filled.empty() && size != 0) filled.emplace_back(0, 1);
  for (const auto& [at, end] : filled) archive_entry_sparse_add_entry(e.get(), at, end - at);
  if (archive_write_header(a_.get(), e.get()) < ARCHIVE_WARN) return not_written(a_.get());
  std::vector<char> part(read_bytes);
  auto next = filled.begin();
  for (off_t at = 0; at < size;) {  // libarchive wants to be given the holes, too
    const auto bytes = std::min(part.size(), static_cast<std::size_t>(size - at));
    while (next != filled.end() && next->second <= at) ++next;
    const auto end = at + static_cast<off_t>(bytes);
    if (next != filled.end() && next->first < end &&
        read_at(file, static_cast<std::uint64_t>(at), part.data(), bytes) != bytes)
      return not_read(name, std::strerror(errno));
    if (archive_write_data(a_.get(), part.data(), bytes) < 0) return not_written(a_.get());
    at = end;
  }
  return ok();
}

status image_writer::add_tree(const std::string& name) { return tree(a_.get(), name).add(); }

status image_writer::finish() {
  if (archive_write_close(a_.get()) != ARCHIVE_OK) return not_written(a_.get());
  return pieces_ ? pieces_->finish() : ok();
}

}  // namespace muster::storage
