#include "tools/adopt/archives.hpp"

#include "storage/images/parts/backup_index.hpp"
#include "storage/images/tarball.hpp"
#include "tools/adopt/attributes.hpp"
#include "tools/adopt/export_profiles.hpp"

#include <archive.h>
#include <archive_entry.h>

/// Imports tarballs: exports of Incus and LXD. Proxmox backups are read with the same functions.
namespace muster::adopt {

namespace {

constexpr std::size_t piece_bytes = 1U << 20;

status copy_entry(archive* from, archive_entry* entry, archive* to) {
  if (archive_write_header(to, entry) < ARCHIVE_WARN) return archive_failure(to);
  std::vector<char> piece(
      std::min<std::size_t>(piece_bytes, static_cast<std::size_t>(archive_entry_size(entry)) + 1));
  for (;;) {
    const auto n = archive_read_data(from, piece.data(), piece.size());
    if (n <= 0) return n == 0 ? ok() : archive_failure(from);
    if (archive_write_data(to, piece.data(), static_cast<std::size_t>(n)) < 0)
      return archive_failure(to);
  }
}

status write_backup(archive* from, int fd, const std::string& index, const renaming& name_of) {
  const archive_ptr to(archive_write_new(), archive_write_free);
  archive_write_set_format_pax(to.get());
  archive_write_add_filter_lz4(to.get());
  archive_write_set_bytes_in_last_block(to.get(), 1);
  const std::unique_ptr<archive_entry, void (*)(archive_entry*)> first(archive_entry_new(),
                                                                       archive_entry_free);
  archive_entry_set_pathname(first.get(), "backup/index.yaml");
  archive_entry_set_mode(first.get(), AE_IFREG | 0600);
  archive_entry_set_size(first.get(), static_cast<la_int64_t>(index.size()));
  if (archive_write_open_fd(to.get(), fd) != ARCHIVE_OK ||
      archive_write_header(to.get(), first.get()) < ARCHIVE_WARN ||
      archive_write_data(to.get(), index.data(), index.size()) < 0)
    return archive_failure(to.get());
  for (archive_entry* entry = nullptr;;) {
    const int code = archive_read_next_header(from, &entry);
    if (code == ARCHIVE_EOF)
      return archive_write_close(to.get()) == ARCHIVE_OK ? ok() : archive_failure(to.get());
    if (code < ARCHIVE_WARN) return archive_failure(from);
    const auto clean = storage::clean_name(archive_entry_pathname(entry));
    const char* link = archive_entry_hardlink(entry);
    const auto linked = storage::clean_name(link);
    if (!clean || !linked) return clean ? linked.error() : clean.error();
    const auto name = name_of(*clean);
    if (name.empty()) continue;
    archive_entry_copy_pathname(entry, name.c_str());
    // `survey_tarball` has already reported the ACL entries that are lost.
    resolve_acl_names(entry);
    if (link) archive_entry_copy_hardlink(entry, name_of(*linked).c_str());
    MUSTER_TRY(copy_entry(from, entry, to.get()));
  }
}

json_object instance_in(const json_object& index) {
  const auto config = index.object("config");
  return config.object(config.has("instance") ? "instance" : "container");
}

std::vector<json_object> snapshots_in(const json_object& index) {
  return index.object("config").objects("snapshots").value_or(std::vector<json_object>{});
}

}  // namespace

failure archive_failure(archive* of) {
  const char* why = archive_error_string(of);
  return fail(errc::bad_request, std::string("the archive is damaged, or the upload has failed: ") +
                                     (why ? why : "cut"));
}

result<archive_ptr> open_archive(const std::string& file, bool is_tar) {
  archive_ptr in(archive_read_new(), archive_read_free);
  archive_read_support_filter_all(in.get());
  (is_tar ? archive_read_support_format_tar : archive_read_support_format_raw)(in.get());
  archive_entry* only = nullptr;
  if (archive_read_open_filename(in.get(), file.c_str(), piece_bytes) != ARCHIVE_OK ||
      (!is_tar && archive_read_next_header(in.get(), &only) != ARCHIVE_OK))
    return archive_failure(in.get());
  return in;
}

result<std::string> read_bytes(archive* from, std::size_t size) {
  std::string all(size, '\0');
  std::size_t got = 0;
  for (la_ssize_t n = 0;
       got < size && (n = archive_read_data(from, all.data() + got, size - got)) != 0;) {
    if (n < 0) return archive_failure(from);
    got += static_cast<std::size_t>(n);
  }
  all.resize(got);
  return all;
}

result<std::string> read_leading_entry(const std::string& file, const std::string& name) {
  constexpr int entries_max = 100;
  const auto in = open_archive(file, true);
  archive_entry* entry = nullptr;
  for (int n = 0;
       in && n < entries_max && archive_read_next_header(in->get(), &entry) == ARCHIVE_OK; ++n)
    if (const auto clean = storage::clean_name(archive_entry_pathname(entry));
        clean && *clean == name)
      return read_bytes(in->get(), piece_bytes);
  return fail(errc::not_found, file + " holds no " + name);
}

status import_tarball(const adopt_context& with, const std::string& file, const std::string& index,
                      const renaming& name_of) {
  const auto from = open_archive(file, true);
  MUSTER_TRY(from);
  return with.local_server.upload("/1.0/instances" + in_project(with.project), [&](int to) {
    return write_backup(from->get(), to, index, name_of);
  });
}

status import_export_file(const adopt_context& with, const std::string& file,
                          const json_object& index, const import_plan& one) {
  json_writer w;
  w.begin_array();
  for (const auto& shown : snapshots_in(index)) {
    auto then = read_import_plan(shown, one.type);
    drop_unsupported(with, then);
    then.profiles = one.profiles;
    // Give the snapshot the instance's devices, which refer to objects that exist in this cluster.
    then.devices = one.devices;
    write_fields(w.begin_object(), then);
    w.field("created_at", shown.text("created_at"))
        .field("expires_at", shown.text("expires_at"))
        .end_object();
  }
  return import_tarball(
      with, file, index_of(one, w.end_array().take()),
      [](const std::string& name) { return name == "backup/index.yaml" ? "" : name; });
}

status adopt_export(const adopt_context& with) {
  const auto text = storage::read_backup_index(with.what);
  const auto index = text ? json_object::parse(*text, text->size()) : text.error();
  MUSTER_TRY(index);
  if (index->flag("optimized"))
    return fail(errc::bad_request,
                "The export is in the format of its storage driver. Export the instance without "
                "--optimized-storage");
  const auto shown = instance_in(*index);
  if (shown.text("name").empty())
    return fail(
        errc::bad_request,
        "The file is not the export of an instance. For a volume, use incus storage volume import");
  auto one = read_import_plan(shown, shown.text("type", "container"));
  inherit_from_profiles(
      with, index->object("config").objects("profiles").value_or(std::vector<json_object>{}), one);
  prepare_standalone(with, one);
  MUSTER_TRY(survey_tarball(with.what, one.left_out));
  print(one);
  for (const auto& then : snapshots_in(*index)) print("    snapshot " + then.text("name"), {});
  if (auto may = check_import(with, one); !may || !with.is_confirmed) return may;
  return import_export_file(with, with.what, *index, one);
}

}  // namespace muster::adopt
