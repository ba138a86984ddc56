#include "tools/data_dir.hpp"

#include "actors/host/limits/running.hpp"
#include "actors/node/member_files.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/folder_modes.hpp"
#include "storage/identity.hpp"
#include "tools/log.hpp"
#include "tools/service/notify.hpp"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

namespace muster::tools {

namespace {

/// Removes the temporary files that a crash has left in the directories with one file per object.
/// Such a file would stay forever if the object's file is never written again.
void remove_interrupted_writes(const std::string& data_dir) {
  if (node::is_running(data_dir)) return;  // another musterd may be writing these files
  for (const char* directory : {paths::provenance, paths::applied_records})
    warn_on_error(storage::remove_unfinished_files(data_dir + directory),
                  "Failed to remove the files of interrupted writes");
}

}  // namespace

result<std::string> enter_data_dir(const std::string& as_typed) {
  const bool is_new = ::mkdir(as_typed.c_str(), 0711) == 0;
  if (!is_new && errno != EEXIST)
    return fail(errc::bad_request, "cannot create " + as_typed + ": " + std::strerror(errno));
  if (is_new) ::chmod(as_typed.c_str(), 0711);  // whatever the umask says
  std::error_code failed;
  const auto name = std::filesystem::canonical(as_typed, failed).string();
  if (failed) return fail(errc::bad_request, as_typed + ": " + failed.message());
  if (const auto running = instances::running_without_files(name); !running.empty())
    return fail(errc::refused,
                "instances that were started from " + name + " still run, but their directories " +
                    "are gone from it: " + instances::names_of(running) +
                    ". This server would not know them, and they could run twice. Put the former "
                    "data directory back, or stop them with: muster shutdown --data-dir " +
                    name);
  remove_interrupted_writes(name);
  const auto file = name + "/data-dir";
  auto kept = storage::read_file(file, 64u << 10);
  if (!kept && kept.error().code != errc::not_found) return kept.error();
  if (kept && *kept == name) {
    storage::close_folders(name);
    return name;
  }
  if (kept)
    if (const auto running = instances::running_in(name); !running.empty())
      return fail(errc::refused, name + " was " + *kept +
                                     " when its containers were started, and " +
                                     instances::names_of(running) +
                                     " still run: start this server with --data-dir " + *kept +
                                     ", or end those processes first");
  auto stored = storage::write_file_durably(file, name);
  if (!stored) return stored.error();
  storage::close_folders(name);
  return name;
}

namespace {

bool has_room(const std::string& data_dir) {
  constexpr std::uint64_t bytes = 32u << 20;
  constexpr std::uint64_t files = 100;
  struct statvfs disk{};
  if (::statvfs(data_dir.c_str(), &disk) != 0) return true;  // whoever writes there finds out
  return std::uint64_t{disk.f_bfree} * disk.f_frsize >= bytes &&
         (disk.f_files == 0 || disk.f_ffree >= files);
}

}  // namespace

void await_room(const std::string& data_dir, const std::function<void()>& pause) {
  for (bool is_first = true; !has_room(data_dir); is_first = false) {
    if (is_first)
      log_error("the disk of " + data_dir +
                " is full: this server starts when it has room for 32 MiB and 100 files");
    tell_waiting("the disk of " + data_dir + " is full", data_dir + paths::unix_socket);
    pause();
  }
}

}  // namespace muster::tools
