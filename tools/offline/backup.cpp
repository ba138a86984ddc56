#include "actors/node/recovery/restore.hpp"
#include "actors/node/snapshots/https_source.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/data_layout.hpp"
#include "tools/offline/offline.hpp"
#include "tools/own_member.hpp"

#include <filesystem>
#include <iostream>
#include <sys/stat.h>

/// The replicated state in one file, and a cluster out of that file.
namespace muster::tools {

namespace {

/// The last entry that this member has applied, once that is all that was committed before.
result<log_index> current_index(const std::string& data_dir) {
  auto about = ask_member(data_dir, "GET", "/1.0/cluster?consistency=strict", "");
  if (!about) return about.error();
  if (json_at(*about, "enabled") != "true")
    return fail(errc::refused,
                "This server is not clustered. Run `incus cluster enable NAME` first");
  auto now = ask_member(data_dir, "GET", "/internal/status", "");
  if (!now) return now.error();
  auto said = json_object::parse(*now);
  if (!said) return said.error();
  return log_index{static_cast<std::uint64_t>(said->number("applied"))};
}

void show(const std::string& file, const storage::snapshot_manifest& what) {
  std::cout << file << ": entry " << what.index().value << ", " << what.chunks().size()
            << " chunks\n";
}

/// All of it is read.
status check(const storage::backup_file& file) {
  for (std::size_t n = 0; n < file.manifest().chunks().size(); ++n)
    if (auto content = file.chunk(n); !content) return content.error();
  return ok();
}

}  // namespace

status back_up(const std::string& data_dir, const std::string& file) {
  const auto index = current_index(data_dir);
  if (!index) return index.error();
  const auto pair = node::pair_to_keep(data_dir);
  if (!pair) return pair.error();
  const auto from = snapshots::https_source(
      [&] {
        return tls::dial_unix(data_dir + paths::unix_socket,
                              tls::clock::now() + limits::dial_deadline);
      },
      {});
  auto bytes = from.manifest(*index);
  if (!bytes) return bytes.error();
  auto what = storage::snapshot_manifest::read(*std::move(bytes));
  if (!what) return what.error();
  auto written =
      storage::backup_file::write(std::filesystem::absolute(file), *what, *pair,
                                  [&](std::size_t n) { return from.chunk(what->id(), n); });
  if (written) show(file, *what);
  return written;
}

status restore(const restore_options& with) {
  auto file = storage::backup_file::open(with.file);
  if (!file) return file.error();
  show_inventory(with.data_dir);
  if (with.is_dry_run) {
    auto whole = check(*file);
    if (whole) show(with.file, file->manifest());
    return whole;
  }
  ::umask(077);  // all as musterd makes it
  if (::mkdir(with.data_dir.c_str(), 0700) == 0) ::chmod(with.data_dir.c_str(), 0711);
  auto epoch = node::restore(with.data_dir, *file, with.name);
  if (!epoch) return epoch.error();
  std::cout << "restored: " << with.name << " is the only voter of epoch " << *epoch
            << ".\nStart musterd. To replace another member, run `muster token NAME --replace` "
               "here, and join an empty server with the token. To give a member up, run `incus "
               "cluster remove --force NAME`.\nTo recover instances and volumes from surviving "
               "storage pools, run `incus admin recover`\n";
  return ok();
}

}  // namespace muster::tools
