#include "storage/images/compressed_pieces.hpp"

#include <archive.h>
#include <archive_entry.h>

namespace muster::storage {

namespace {

failure reason_of(archive* a) {
  const char* why = archive_error_string(a);
  return fail(errc::unavailable,
              std::string("the image cannot be written: ") + (why ? why : "unknown"));
}

}  // namespace

void set_level(archive* a, int level) {
  if (level >= 0)
    archive_write_set_filter_option(a, nullptr, "compression-level", std::to_string(level).c_str());
}

void compressed_pieces::free_archive::operator()(archive* a) const { archive_write_free(a); }

status compressed_pieces::begin() {
  piece_.reset(archive_write_new());
  auto* a = piece_.get();
  archive_write_set_format_raw(a);
  if (archive_write_add_filter(a, filter_) != ARCHIVE_OK)
    return fail(errc::refused, "this server does not support the compression algorithm");
  archive_write_set_bytes_in_last_block(a, 1);
  archive_write_set_options(a, "gzip:!timestamp");
  set_level(a, level_);
  const std::unique_ptr<archive_entry, void (*)(archive_entry*)> only(archive_entry_new(),
                                                                      archive_entry_free);
  archive_entry_set_filetype(only.get(), AE_IFREG);
  if (archive_write_open_fd(a, out_) != ARCHIVE_OK ||
      archive_write_header(a, only.get()) < ARCHIVE_WARN)
    return reason_of(a);
  return ok();
}

status compressed_pieces::take(std::string_view part) {
  while (!part.empty()) {
    if (!piece_)
      if (auto begun = begin(); !begun) return begun;
    const auto taken = cuts_.take(part);
    if (archive_write_data(piece_.get(), part.data(), taken) < 0) return reason_of(piece_.get());
    part.remove_prefix(taken);
    if (!cuts_.is_cut()) continue;
    if (auto ended = finish(); !ended) return ended;
  }
  return ok();
}

status compressed_pieces::finish() {
  if (!piece_) return ok();
  if (archive_write_close(piece_.get()) != ARCHIVE_OK) return reason_of(piece_.get());
  piece_.reset();
  return ok();
}

}  // namespace muster::storage
