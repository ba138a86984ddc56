#include "storage/identity.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"
#include "tools/support/masked.hpp"

#include <archive.h>
#include <archive_entry.h>

#include <cstdio>
#include <ctime>
#include <fcntl.h>
#include <sstream>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

/// What somebody needs to help, in one file that can be given away.
namespace muster::tools {

namespace {

struct support_options {
  std::string data_dir;
  std::string file;
};

struct part {
  const char* name;
  const char* target;
  const char* key_tables = "";  ///< see `masked`
};
/// Of the member that is asked, each masked.
constexpr part asked[]{
    {"status.json", "/internal/overview"},
    {"member.json", "/internal/status"},
    {"log-levels.json", "/internal/log-levels"},
    {"tasks.json", "/internal/tasks"},
    {"server.json", "/1.0", "server"},
    {"cluster.json", "/1.0/cluster"},
    {"members.json", "/1.0/cluster/members?recursion=1", "cluster"},
    {"groups.json", "/1.0/cluster/groups?recursion=1", "cluster-group"},
    {"warnings.json", "/1.0/warnings?recursion=1"},
    {"operations.json", "/1.0/operations?recursion=1&all-projects=true"},
    {"projects.json", "/1.0/projects?recursion=1", "project"},
    {"profiles.json", "/1.0/profiles?recursion=1&all-projects=true", "instance"},
    {"storage-pools.json", "/1.0/storage-pools?recursion=1", "storage-"},
    {"networks.json", "/1.0/networks?recursion=1&all-projects=true", "network-"},
    {"instances.json", "/1.0/instances?recursion=1&all-projects=true", "instance"},
};

class bundle {
public:
  explicit bundle(int fd) : to_(archive_write_new()), now_(std::time(nullptr)) {
    archive_write_add_filter_gzip(to_);
    archive_write_set_format_pax_restricted(to_);
    is_good_ = archive_write_open_fd(to_, fd) == ARCHIVE_OK;
  }
  ~bundle() { archive_write_free(to_); }
  bundle(const bundle&) = delete;
  bundle& operator=(const bundle&) = delete;

  void add(const std::string& name, const std::string& text) {
    auto* entry = archive_entry_new();
    archive_entry_set_pathname(entry, ("muster-support/" + name).c_str());
    archive_entry_set_size(entry, static_cast<la_int64_t>(text.size()));
    archive_entry_set_filetype(entry, AE_IFREG);
    archive_entry_set_perm(entry, 0600);
    archive_entry_set_mtime(entry, now_, 0);
    is_good_ =
        is_good_ && archive_write_header(to_, entry) == ARCHIVE_OK &&
        archive_write_data(to_, text.data(), text.size()) == static_cast<la_ssize_t>(text.size());
    archive_entry_free(entry);
  }
  status close() {
    is_good_ = archive_write_close(to_) == ARCHIVE_OK && is_good_;
    if (is_good_) return ok();
    const char* why = archive_error_string(to_);
    return fail(errc::refused,
                std::string("Failed to write the support bundle: ") + (why ? why : ""));
  }

private:
  archive* to_;
  std::time_t now_;
  bool is_good_ = false;
};

std::string text_of_file(const char* path) {
  const auto text = storage::read_file(path);
  return text ? *text : text.error().detail + "\n";
}

/// What this machine is.
std::string system_of(const std::string& data_dir) {
  utsname kernel{};
  ::uname(&kernel);
  std::string text = std::string(kernel.sysname) + " " + kernel.release + " " + kernel.version +
                     " " + kernel.machine + "\n\n" + text_of_file("/etc/os-release") + "\n" +
                     text_of_file("/proc/meminfo");
  struct statvfs disk{};
  if (::statvfs(data_dir.c_str(), &disk) == 0)
    text += "\ndisk of the data directory: " + std::to_string(disk.f_bavail * disk.f_frsize) +
            " of " + std::to_string(disk.f_blocks * disk.f_frsize) + " bytes free, " +
            std::to_string(disk.f_favail) + " of " + std::to_string(disk.f_files) + " files free\n";
  return text;
}

/// A mount may be given a password (CIFS): where, what and how large is enough.
std::string mounts() {
  std::string text;
  std::istringstream lines(text_of_file("/proc/self/mounts"));
  for (std::string device, at, kind, more; lines >> device >> at >> kind;) {
    std::getline(lines, more);
    text += device.substr(device.rfind('@') + 1) + " " + at + " " + kind + "\n";
  }
  return text;
}

void add_answers(bundle& to, const std::string& data_dir) {
  for (const auto& p : asked) {
    auto told = ask_member(data_dir, "GET", p.target, "");
    if (told) told = masked(*told, p.key_tables);
    to.add(p.name, told ? *told + "\n" : "not told: " + told.error().detail + "\n");
  }
  for (const auto& p : {part{"log.txt", "/internal/log"}, part{"metrics.txt", "/1.0/metrics"}}) {
    const auto told = ask_member_text(data_dir, "GET", p.target, "");
    to.add(p.name, told ? *told : "not told: " + told.error().detail + "\n");
  }
}

status make_bundle(const support_options& with) {
  const int fd = ::open(with.file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return fail(errc::refused, with.file + " already exists, or cannot be created");
  bundle to(fd);
  add_answers(to, with.data_dir);
  to.add("system.txt", system_of(with.data_dir));
  to.add("mounts.txt", mounts());
  const auto done = to.close();
  ::close(fd);
  if (!done) return done;
  std::printf(
      "%s: keys, tokens, descriptions and all configuration values that are not declared harmless "
      "are masked; names, addresses and the log are as they are\n",
      with.file.c_str());
  return ok();
}

}  // namespace

void add_support(CLI::App& app, ended& how) {
  const auto with = std::make_shared<support_options>();
  auto* to =
      app.add_subcommand("support", "Write a support bundle with state and logs, without secrets");
  add_data_dir(to, with->data_dir);
  to->add_option("FILE", with->file, "The .tar.gz file to create")->required();
  to->callback([with, &how] { how = end_of(make_bundle(*with)); });
}

}  // namespace muster::tools
