#include "tools/box/files/rsync.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/images/harmless_devices.hpp"
#include "storage/images/left_out.hpp"
#include "storage/images/unsent_metadata.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/image_texts.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/files/pack.hpp"
#include "tools/box/files/root.hpp"
#include "tools/box/files/sandbox.hpp"
#include "tools/box/files/tar_streams.hpp"

#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <grp.h>
#include <linux/capability.h>
#include <linux/mount.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;

status not_done(const std::string& what) {
  return fail(errc::refused, what + ": " + std::strerror(errno));
}

/// An ordinary user with rights over files, whoever owns them. Devices can be made, as they lie in
/// what comes, and neither used nor kept.
status keep_rights_of_rsync(unsigned user) {
  constexpr int kept[]{CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_FOWNER, CAP_FSETID, CAP_MKNOD, CAP_SETFCAP};
  __user_cap_data_struct all[2]{};
  for (const int one : kept) all[one / 32].permitted |= 1U << (one % 32);
  for (auto& part : all) part.effective = part.inheritable = part.permitted;
  __user_cap_header_struct head{_LINUX_CAPABILITY_VERSION_3, 0};
  if (::setgroups(0, nullptr) != 0 || ::prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) != 0 ||
      ::setresgid(user, user, user) != 0 || ::setresuid(user, user, user) != 0 ||
      ::syscall(SYS_capset, &head, all) != 0 || ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
    return not_done("capset");
  for (const int one : kept)
    if (::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, one, 0, 0) != 0) return not_done("capset");
  return ok();
}

[[noreturn]] void become_rsync(std::vector<std::string> arguments, unsigned user) {
  ::signal(SIGPIPE, SIG_DFL);
  ::umask(0);
  std::vector<char*> argv;
  for (auto& a : arguments) argv.push_back(a.data());
  argv.push_back(nullptr);
  char path[] = "PATH=/usr/bin:/bin";
  char* environment[]{path, nullptr};
  if (auto kept = keep_rights_of_rsync(user); !kept) {
    (void)!::write(STDERR_FILENO, kept.error().detail.data(), kept.error().detail.size());
    ::_exit(1);
  }
  ::execve("/usr/bin/rsync", argv.data(), environment);
  constexpr std::string_view missing = "rsync is missing: install the Debian package rsync\n";
  (void)!::write(STDERR_FILENO, missing.data(), missing.size());
  ::_exit(127);
}

/// What Incus has them keep of a file beside its content: only what a container may set itself.
void add_agreed(std::vector<std::string>& to, const box::rsync_options& options) {
  if (options.with_attributes)
    for (const char* one : {"--xattrs", "--filter=+x user.*", "--filter=+x security.capability",
                            "--filter=+x system.posix_acl_*", "--filter=-x *"})
      to.emplace_back(one);
  if (options.with_hard_links) to.emplace_back("--hard-links");
  if (options.with_deletions) to.emplace_back("--delete");
  if (options.is_compressed) to.insert(to.end(), {"--compress", "--compress-level=2"});  // as Incus
}

constexpr unsigned user_within = 65534;  ///< nobody, of those that the files can belong to

/// The pipes of the other side are the child's alone: they end with it.
pid_t begin_rsync(const std::vector<std::string>& arguments, unsigned user) {
  const pid_t child = ::fork();
  if (child == 0) become_rsync(arguments, user);
  const int nowhere = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  ::dup2(nowhere, STDIN_FILENO);
  ::dup2(nowhere, STDOUT_FILENO);
  ::close(nowhere);
  return child;
}

std::string gathered_in(const container& c) {
  return container_directory(c.data_dir, c.id) + "/" + arrived_name + ".new";
}

/// Whiteouts of overlayfs, which have no number, are allowed.
bool is_forbidden_device(const fs::path& path) {
  struct stat about{};
  return ::lstat(path.c_str(), &about) == 0 &&
         (S_ISBLK(about.st_mode) || (S_ISCHR(about.st_mode) && about.st_rdev != 0 &&
                                     !storage::is_harmless_device(about.st_rdev)));
}

/// Removes the device files that a container must not own.
/// @param root the received root directory, to which the reported paths are relative
status drop_devices(const std::string& below, const std::string& root,
                    storage::left_out_report& left_out) {
  std::error_code failed;
  for (fs::recursive_directory_iterator at(below, failed), end; !failed && at != end;
       at.increment(failed)) {
    if (!is_forbidden_device(at->path())) continue;
    const auto path = "/" + at->path().lexically_relative(root).string();
    if (auto noted = left_out.add("device file", path); !noted) return noted;
    fs::remove(at->path(), failed);
    if (failed) break;
  }
  return failed ? fail(errc::refused, "the received files cannot be read: " + failed.message())
                : ok();
}

/// @param files a mount without a place @param stage a folder that this process can do without
/// @param root where the root of the instance or volume is below `files`
status receive_into(const box::rsync_options& options, int files, const std::string& stage,
                    const std::string& root) {
  storage::left_out_report left_out(stage);
  if (auto begun = mount_sandbox_root(stage); !begun) return begun;
  if (auto hidden = enter_sandbox(stage, files, "/files"); !hidden) return hidden;
  if (auto closed = remount_noexec_nodev("/files", false); !closed) return closed;
  std::vector<std::string> arguments{"rsync",     "--server",  "-vlogDtpre.iLsfx",
                                     "--devices", "--partial", "--numeric-ids",
                                     "--sparse",  "--super",   "--modify-window=-1"};
  add_agreed(arguments, options);
  if (options.is_seeded) arguments.emplace_back("--ignore-times");  // images may have fixed times
  arguments.insert(arguments.end(), {".", "/files/"});
  const storage::write_error_watch disk("/files");
  const auto child = begin_rsync(arguments, options.first_id + user_within);
  auto received = follow_writer(disk, child, "/files", [] {});
  return received ? drop_devices("/files", "/files" + root, left_out) : received;
}

/// The stage has begun, and what lies in its `files` goes too.
/// @param left_out receives the files whose metadata is not sent, unless it is null
status give_from(const box::rsync_options& options, int files, const std::string& stage,
                 const std::string& place, storage::left_out_report* left_out) {
  if (auto hidden = enter_sandbox(stage, files, place); !hidden) return hidden;
  if (auto closed = remount_noexec_nodev(place.c_str(), true); !closed) return closed;
  // Whoever begins a copy also begins the other side, by this program; it is there already.
  constexpr int from_there = 4;
  constexpr int to_there = 5;
  ::dup2(STDIN_FILENO, from_there);
  ::dup2(STDOUT_FILENO, to_there);
  std::vector<std::string> arguments{
      "rsync",         "-ar",       "--devices",
      "--blocking-io",  // cat waits for no pipe
      "--numeric-ids", "--partial", "--sparse",
      "--quiet",       "--rsh",     "sh -c \"exec 3<&0; cat <&3 >&5 & exec cat <&4\""};
  add_agreed(arguments, options);
  arguments.insert(arguments.end(), {"/files/", "there:/"});
  const auto child = begin_rsync(arguments, user_within);
  ::close(from_there);
  ::close(to_there);
  const auto unsent = left_out ? storage::find_unsent_metadata(
                                     place, {options.with_hard_links, options.with_attributes})
                               : std::set<std::string>{};
  if (auto sent = follow_reader(child, "/files"); !sent) return sent;
  for (const auto& entry : unsent)
    if (auto noted = left_out->add(entry); !noted) return noted;
  return ok();
}

}  // namespace

status seed_rsync(const box::rsync_seed& request, layout how, const std::function<void()>& tell) {
  const auto ids = begin_alone(request.target);
  if (!ids) return ids.error();
  const auto owners = how == layout::overlay ? *ids : id_range{};
  const auto gathered = gathered_in(request.target);
  std::error_code failed;
  storage::remove_tree(gathered, failed);
  if (request.like.empty()) return ok();
  const auto like = files_in(container_directory(request.target.data_dir, request.target.id) + "/" +
                             request.like);
  if (!fs::exists(like, failed) || ids_on_disk(like).base != owners.base) return ok();
  if (auto begun = begin_staging(gathered, owners.base); !begun) return begun;
  return copy_tree(like, gathered + "/rootfs", tell);
}

status take_rsync(const box::rsync_receive& request, layout how) {
  const auto ids = begin_alone(request.target);
  if (!ids) return ids.error();
  const auto owners = how == layout::overlay ? *ids : id_range{};
  const auto gathered = gathered_in(request.target);
  if (auto begun = begin_staging(gathered, owners.base); !begun) return begun;
  const auto files = copy_unshifted(gathered, owners, request.options.first_id);
  if (!files) return files.error();
  return receive_into(request.options, *files,
                      container_directory(request.target.data_dir, request.target.id), "/rootfs");
}

status take_into_folder(const box::rsync_receive_directory& request) {
  if (auto alone = begin_alone(); !alone) return alone;
  const auto& folder = request.directory;
  const auto files = copy_unshifted(folder, {}, request.options.first_id);
  if (!files) return files.error();
  return receive_into(request.options, *files, fs::path(folder).parent_path(), "");
}

namespace {

status copy_to_tree(const std::string& root, const std::string& to,
                    const std::function<void()>& tell) {
  const auto whole = to + ".new";
  std::error_code failed;
  storage::remove_tree(whole, failed);
  const auto files = begin_files(whole);
  if (!files) return files.error();
  if (auto copied = copy_tree(root, *files, tell); !copied) return copied;
  return storage::rename_tree(whole, to) == 0 ? ok() : not_done("cannot create " + to);
}

/// Reports the received templates, because a copy from another server has no image to hold them.
status report_received_templates(const std::string& gathered, const std::string& directory) {
  std::error_code failed;
  if (!fs::is_directory(fs::symlink_status(gathered + "/templates", failed))) return ok();
  storage::left_out_report left_out(directory);
  for (const auto& one : fs::directory_iterator(gathered + "/templates", failed))
    if (auto noted = left_out.add("template", one.path().filename().string()); !noted) return noted;
  return failed ? fail(errc::refused, "Failed to list the received templates: " + failed.message())
                : ok();
}

}  // namespace

status keep_rsynced(const box::rsync_keep& request,
                    const std::function<status(const std::string& root)>& sanitize,
                    const std::function<void()>& tell) {
  const auto gathered = gathered_in(request.target);
  const auto root = gathered + "/rootfs";
  const auto directory = container_directory(request.target.data_dir, request.target.id);
  const auto to = directory + "/" + request.to;
  const storage::write_error_watch disk(directory);
  std::error_code failed;
  if (!fs::is_directory(fs::symlink_status(root, failed)))
    return fail(errc::bad_request, "the remote server sent no rootfs");
  if (auto clean = sanitize(root); !clean) return clean;
  if (request.is_last)
    if (auto noted = report_received_templates(gathered, directory); !noted) return noted;
  fs::create_directories(fs::path(to).parent_path(), failed);
  auto settled = !request.is_last ? copy_to_tree(root, to, tell) : settle_root(gathered, to);
  return settled ? disk.sync() : settled;
}

namespace {

/// What the image has beside its root.
status write_texts(const container& c, const std::string& folder) {
  std::error_code failed;
  fs::create_directories(folder + "/templates", failed);
  if (const auto metadata = metadata_of(c); !metadata.empty())
    std::ofstream(folder + "/metadata.yaml") << metadata;
  for (const auto& [name, text] : templates_of(c))
    if (fs::path(name).filename() == name) std::ofstream(folder + "/templates/" + name) << text;
  return failed ? fail(errc::refused, folder + ": " + failed.message()) : ok();
}

}  // namespace

status give_rsync(const box::rsync_send& request, layout how) {
  if (auto alone = begin_alone(); !alone) return alone;
  const auto root = show_tree(request.target, how, {});
  if (!root) return root.error();
  const auto files = copy_mount(*root, {true, true});
  if (!files) return files.error();
  const auto texts = request.target;
  storage::left_out_report left_out(request.target.data_dir,
                                    storage::unsent_report_name(request.target.id.value));
  const auto stage = container_directory(request.target.data_dir, request.target.id) + "/lower";
  ::mkdir(stage.c_str(), 0700);  // a start has made it, if there was one
  if (auto begun = mount_sandbox_root(stage); !begun) return begun;
  if (auto written = write_texts(texts, stage + "/files"); !written) return written;
  return give_from(request.options, *files, stage, "/files/rootfs", &left_out);
}

status give_folder(const box::rsync_send_directory& request) {
  if (auto alone = begin_alone(); !alone) return alone;
  const auto& folder = request.directory;
  const auto files = copy_mount(folder, {true, true});
  if (!files) return files.error();
  const auto stage = fs::path(folder).parent_path().string();
  if (auto begun = mount_sandbox_root(stage); !begun) return begun;
  return give_from(request.options, *files, stage, "/files", nullptr);  // musterd checks a volume
}

}  // namespace muster::instances
