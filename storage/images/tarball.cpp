#include "storage/images/tarball.hpp"

#include <algorithm>
#include <cerrno>
#include <vector>

namespace muster::storage {

namespace {

status too_large(std::uint64_t limit, const char* unit = "bytes") {
  return fail(errc::too_large,
              "the contents of the image exceed the limits for an image or a backup: " +
                  std::to_string(limit) + " " + unit);
}

la_ssize_t give(archive* to, void* from, const void** block) {
  const auto part = static_cast<tar_bytes*>(from)->next();
  if (!part) {
    archive_set_error(to, EIO, "%s", part.error().detail.c_str());
    return -1;
  }
  *block = part->data();
  return static_cast<la_ssize_t>(part->size());
}

la_int64_t skip_entry_data(archive*, void* from, la_int64_t bytes) {
  return static_cast<la_int64_t>(
      static_cast<tar_bytes*>(from)->skip(static_cast<std::uint64_t>(bytes)));
}

}  // namespace

result<tarball> tarball::open(const file_part& file, const unpack_budget& budget) {
  tarball t(budget);
  auto bytes = tar_bytes::open(file);
  if (!bytes) return bytes.error();
  t.bytes_ = *std::move(bytes);
  t.a_.reset(archive_read_new());
  archive_read_support_format_tar(t.a_.get());
  for (const auto support : {archive_read_support_filter_gzip, archive_read_support_filter_bzip2,
                             archive_read_support_filter_xz, archive_read_support_filter_lzma,
                             archive_read_support_filter_zstd, archive_read_support_filter_lz4})
    if (support(t.a_.get()) != ARCHIVE_OK)  // else it would run a program
      return fail(errc::bad_request,
                  "libarchive was built without a required compression algorithm");
  t.budget_.bytes = std::min(budget.bytes, (std::uint64_t{1} << 30) + file.bytes * budget.times);
  if (archive_read_open2(t.a_.get(), t.bytes_.get(), nullptr, give, skip_entry_data, nullptr) !=
      ARCHIVE_OK)
    return archive_errno(t.a_.get()) == EIO ? t.damaged()
                                            : fail(errc::bad_request, "Unsupported compression");
  return t;
}

failure tarball::damaged() const {
  const char* why = archive_error_string(a_.get());
  return fail(errc::bad_request,
              std::string("the image cannot be read: ") + (why ? why : "damaged"));
}

status tarball::spend() {
  const auto read = archive_filter_bytes(a_.get(), 0);
  return read > 0 && static_cast<std::uint64_t>(read) > budget_.bytes ? too_large(budget_.bytes)
                                                                      : ok();
}

/// What an entry is called from the folder that was asked for; links, too. False: it lies
/// elsewhere.
bool tarball::is_below(archive_entry* e) const {
  const auto shorten = [&](const char* name) -> std::optional<std::string> {
    const auto clean = clean_name(name);
    if (clean && *clean + "/" == budget_.below) return "";  // the folder itself
    if (!clean || !clean->starts_with(budget_.below)) return std::nullopt;
    return clean->substr(budget_.below.size());
  };
  if (budget_.below.empty()) return true;
  const auto name = shorten(archive_entry_pathname(e));
  if (!name) return false;
  archive_entry_set_pathname(e, name->c_str());
  if (const char* link = archive_entry_hardlink(e)) {
    const auto to = shorten(link);
    archive_entry_set_hardlink(e, to.value_or("..").c_str());  // none may lead out
  }
  return true;
}

result<archive_entry*> tarball::next() {
  for (;;) {
    auto e = next_of_all();
    if (!e || !*e || is_below(*e)) return e;
  }
}

/// The tar format ends before the gzip stream does.
status tarball::read_to_checksum() {
  for (std::uint64_t read = 0; bytes_->is_gzip();) {
    const auto part = bytes_->next();
    if (!part) return fail(part.error().code, "the image cannot be read: " + part.error().detail);
    if (part->empty()) break;
    read += part->size();
    if (read > budget_.bytes) return too_large(budget_.bytes);
  }
  return ok();
}

result<archive_entry*> tarball::next_of_all() {
  archive_entry* e = nullptr;
  const int code = archive_read_next_header(a_.get(), &e);
  if (code == ARCHIVE_EOF) {
    const auto whole = read_to_checksum();
    return whole ? result<archive_entry*>(nullptr) : whole.error();
  }
  if (code != ARCHIVE_OK && code != ARCHIVE_WARN) return damaged();
  if (auto within = spend(); !within) return within.error();
  if (++entries_ > budget_.entries) return too_large(budget_.entries, "files").error();
  return e;
}

result<std::string> tarball::content(archive_entry* e, std::size_t bytes_max) {
  const auto size = archive_entry_size(e);
  if (size < 0 || static_cast<std::uint64_t>(size) > bytes_max) return too_large(bytes_max).error();
  std::string all;
  auto read = blocks([&](std::string_view block, la_int64_t) -> status {
    if (all.size() + block.size() > bytes_max) return too_large(bytes_max);
    all += block;
    return ok();
  });
  return read ? result<std::string>(std::move(all)) : read.error();
}

result<std::string> clean_name(const char* name) {
  std::string clean;
  std::string_view left = name ? name : "";
  while (!left.empty()) {
    const auto end = std::min(left.find('/'), left.size());
    const auto part = left.substr(0, end);
    left.remove_prefix(std::min(end + 1, left.size()));
    if (part.empty() || part == ".") continue;
    if (part == "..")
      return fail(errc::bad_request, "the image contains a file that must not be unpacked: " +
                                         std::string(name).substr(0, 200));
    clean += (clean.empty() ? "" : "/") + std::string(part);
  }
  return clean;
}

void keep_harmless_attributes(archive_entry* e, bool with_layers) {
  struct attribute {
    std::string name;
    std::string value;
  };
  std::vector<attribute> kept;
  archive_entry_xattr_reset(e);
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  while (archive_entry_xattr_next(e, &name, &value, &size) == ARCHIVE_OK) {
    const std::string_view n = name ? name : "";
    if (n == "security.capability" || n.starts_with("user.") ||
        n.starts_with("system.posix_acl_") || (with_layers && n == "trusted.overlay.opaque"))
      kept.push_back({std::string(n), std::string(static_cast<const char*>(value), size)});
  }
  archive_entry_xattr_clear(e);
  for (const auto& a : kept)
    archive_entry_xattr_add_entry(e, a.name.c_str(), a.value.data(), a.value.size());
}

bool is_part_of_image(std::string_view clean) {
  for (const std::string_view top : {"metadata.yaml", "rootfs", "templates", disk_name})
    if (clean == top || (clean.starts_with(top) && clean[top.size()] == '/')) return true;
  return false;
}

}  // namespace muster::storage
