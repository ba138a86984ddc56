#include "actors/networks/logs/log_files.hpp"

#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::networks {

namespace {

namespace fs = std::filesystem;

/// Size at which a log file is rotated; one older file is kept.
constexpr std::size_t file_bytes_max = 1U << 20U;
/// A migration can join two full files.
constexpr std::size_t read_bytes_max = 3 * file_bytes_max;
constexpr const char* rotated_suffix = ".before";

std::string file_name(project_id home, const std::string& acl) {
  return std::to_string(home.value) + "." + acl;
}

failure file_failure(const std::string& action, const fs::path& file) {
  return fail(errc::refused, "Failed to " + action + " the packet log " + file.string() + ": " +
                                 std::strerror(errno));
}

status delete_log(const fs::path& file) {
  return ::unlink(file.c_str()) == 0 || errno == ENOENT ? ok() : file_failure("delete", file);
}

/// Moves the lines of a file that has the ACL's name to the file that has the ACL's id.
status migrate_log(const fs::path& file, const network_acl& acl, const std::string& suffix) {
  struct stat about{};
  if (::stat(file.c_str(), &about) != 0) return file_failure("read", file);
  // A file that predates the ACL belongs to an earlier ACL of the same name.
  if (static_cast<std::uint64_t>(about.st_mtime) < acl.head.created_ms / 1000) return ok();
  const auto target = file.parent_path() /
                      (file_name(acl.head.project, std::to_string(acl.head.id.value)) + suffix);
  if (::renameat2(AT_FDCWD, file.c_str(), AT_FDCWD, target.c_str(), RENAME_NOREPLACE) == 0)
    return ok();
  const auto lines = storage::read_file(file, read_bytes_max);
  MUSTER_TRY(lines);
  if (::stat(target.c_str(), &about) != 0) about.st_size = 0;
  if (std::ofstream output(target, std::ios::app); output << *lines << std::flush)
    return delete_log(file);
  auto why = file_failure("write", target);
  // Remove a partial copy, which the next attempt would duplicate.
  return ::truncate(target.c_str(), about.st_size) == 0 ? why : file_failure("truncate", target);
}

}  // namespace

status append_to_log(const std::string& data_dir, project_id home, const std::string& acl,
                     const std::string& line) {
  const auto directory = data_dir + paths::network_logs;
  const auto file = directory + "/" + file_name(home, acl);
  std::error_code failed;
  fs::create_directory(directory, failed);
  if (fs::file_size(file, failed) > file_bytes_max && !failed &&
      ::rename(file.c_str(), (file + rotated_suffix).c_str()) != 0)
    return file_failure("rotate", file);
  std::ofstream output(file, std::ios::app);
  return output << line << std::flush ? ok() : file_failure("write", file);
}

std::string read_acl_log(const std::string& data_dir, project_id home, object_id acl) {
  const auto file =
      data_dir + paths::network_logs + "/" + file_name(home, std::to_string(acl.value));
  const auto before = storage::read_file(file + rotated_suffix, read_bytes_max);
  const auto now = storage::read_file(file, read_bytes_max);
  return (before ? *before : std::string{}) + (now ? *now : std::string{});
}

bool has_any_acl(const state_view& s, project_id home) {
  bool is_found = false;
  s.each(table::network_acl, home, [&](const object&) {
    is_found = true;
    return false;
  });
  return is_found;
}

std::vector<fs::path> list_log_files(const std::string& data_dir) {
  std::vector<fs::path> files;
  std::error_code failed;  // the directory is missing until the first packet is logged
  for (fs::directory_iterator at(data_dir + paths::network_logs, failed), end; at != end;
       at.increment(failed))
    files.push_back(at->path());
  return files;
}

status reconcile_log_file(const state_view& s, const fs::path& file) {
  const auto name = file.filename().string();
  const auto dot = name.find('.');
  const auto project_number = units::number(name.substr(0, dot));
  if (dot == std::string::npos || !project_number) return ok();
  const auto acl_end = std::min(name.find('.', dot + 1), name.size());
  const auto acl = name.substr(dot + 1, acl_end - dot - 1);
  const auto suffix = name.substr(acl_end);
  if (!suffix.empty() && suffix != rotated_suffix) return ok();  // not written by muster
  const project_id home{*project_number};
  if (!has_any_acl(s, home)) return delete_log(file);
  if (const auto id = units::number(acl))
    return s.get({table::network_acl, home, {*id}}) ? ok() : delete_log(file);
  const auto named = s.by_name<network_acl>(home, acl);
  return named ? migrate_log(file, *named, suffix) : ok();
}

}  // namespace muster::networks
