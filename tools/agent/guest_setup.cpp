#include "actors/host/qemu/agent_messages.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "tools/agent/services.hpp"

#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <linux/fs.h>
#include <mntent.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

namespace muster::agent {

namespace {

namespace fs = std::filesystem;

bool write_text_file(const std::string& path, const std::string& text) {
  const storage::descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  return file.fd >= 0 && storage::write_all(file.fd, text);
}

/// Writes the file of an image template. An existing file keeps its owner and mode.
/// @param of six strings: the path, a flag to write only if the file is missing, the user, the
/// group, the mode and the content
void write_template_file(const std::string* of) {
  const auto number = [&](int n) {
    return static_cast<unsigned>(std::strtoul(of[n].c_str(), nullptr, 10));
  };
  std::error_code none;
  const bool is_new = !fs::exists(of[0], none);
  if (!is_new && !of[1].empty()) return;
  fs::create_directories(fs::path(of[0]).parent_path(), none);
  if (!write_text_file(of[0], of[5]) ||
      (is_new && (::chown(of[0].c_str(), number(2), number(3)) != 0 ||
                  ::chmod(of[0].c_str(), number(4)) != 0)))
    (void)storage::write_all(STDERR_FILENO, "cannot write " + of[0] + "\n");
  if (fs::path(of[0]).lexically_normal().relative_path() == "etc/hostname")
    (void)!::sethostname(of[5].data(), std::min(of[5].find('\n'), of[5].size()));
}

}  // namespace

void freeze_file_systems(int line) {
  constexpr int frozen_ms_max = 30'000;
  sigset_t all;
  ::sigfillset(&all);
  // Block signals, so that stopping the agent cannot leave a file system frozen.
  ::sigprocmask(SIG_BLOCK, &all, nullptr);
  std::vector<int> mounted;
  auto* list = ::setmntent("/proc/mounts", "r");
  while (const auto* one = list ? ::getmntent(list) : nullptr)
    // Freeze in reverse mount order, because a mount may be on top of others.
    if (std::string_view(one->mnt_fsname).starts_with("/dev/"))
      mounted.insert(mounted.begin(), ::open(one->mnt_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  std::erase_if(mounted, [](int fd) { return ::ioctl(fd, FIFREEZE, 0) != 0; });
  pollfd ended{line, POLLIN, 0};
  if (storage::write_all(line, ".")) ::poll(&ended, 1, frozen_ms_max);
  for (; !mounted.empty(); mounted.pop_back()) ::ioctl(mounted.back(), FITHAW, 0);
}

void online_hotplugged_hardware() {
  constexpr int polls = 10;  // the kernel may not have detected the new CPUs or memory yet
  constexpr int poll_interval_ms = 200;
  write_text_file("/sys/devices/system/memory/auto_online_blocks", "online");
  for (int n = 0; n < polls; ++n) {
    if (n != 0) ::poll(nullptr, 0, poll_interval_ms);
    std::error_code none;
    for (const char* above : {"/sys/devices/system/cpu", "/sys/devices/system/memory"})
      for (const auto& entry : fs::directory_iterator(above, none))
        if (text_of(entry.path() / "online") == "0\n")
          write_text_file(entry.path() / "online", "1");
  }
}

void write_template_files(const std::string& directory) {
  constexpr std::size_t words_each = 6;
  const std::string done = "/var/lib/incus-agent.started";
  const auto words =
      instances::vms::decode_strings(text_of(directory + "/" + instances::vms::first_files_name));
  if (words.size() <= words_each || text_of(done) == words[0]) return;
  for (std::size_t at = 1; at + words_each <= words.size(); at += words_each)
    write_template_file(&words[at]);
  std::error_code none;
  fs::create_directories(fs::path(done).parent_path(), none);
  write_text_file(done, words[0]);
  ::sync();
}

}  // namespace muster::agent
