#include "actors/host/limits/running.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <signal.h>
#include <sstream>

namespace muster::instances {

namespace fs = std::filesystem;

namespace {

constexpr int end_time_ms = 10'000;  ///< of what was killed, and of monitors
constexpr std::string_view title = "[lxc monitor] ";

void add_marked(std::vector<running_container>& all, const fs::path& containers,
                const std::set<object_id>* only) {
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(containers, ignored))
    if (const auto name = entry.path().filename().string();
        only ? only->contains(container_of_name(name)) : bool{container_of_name(name)})
      if (const auto run = load_run_mark(entry.path().string());
          run && life_of(*run) != life::ended)
        all.push_back({name, run->init, run->monitor, run->patience_s,
                       vms::has_run_here(entry.path().string())});
}

/// A process that monitors an instance, with the directory that held the instance at its start.
struct titled_monitor {
  pid_t pid = 0;
  fs::path directory;
  pid_t qemu = 0;
};

std::optional<titled_monitor> monitor_in(pid_t pid, std::string line) {
  while (line.ends_with('\0') || line.ends_with(' ')) line.pop_back();
  if (const auto space = line.rfind(' '); line.starts_with(title) && space > title.size())
    return titled_monitor{
        pid, fs::path(line.substr(title.size(), space - title.size())) / line.substr(space + 1)};
  std::vector<std::string> words;
  std::istringstream all(line);
  for (std::string word; words.size() < 4 && std::getline(all, word, '\0');) words.push_back(word);
  if (words.size() < 4 || words[1] != vms::monitor_word) return std::nullopt;
  titled_monitor found{pid, words[2]};
  std::from_chars(words[3].data(), words[3].data() + words[3].size(), found.qemu);
  return found;
}

/// A server in a container may have a data directory with the same path.
bool shares_pid_namespace(pid_t pid) {
  std::error_code ignored;
  return fs::equivalent("/proc/self/ns/pid", "/proc/" + std::to_string(pid) + "/ns/pid", ignored);
}

/// Adds the instances without a file `run`: an earlier version has started them, their helper was
/// killed before it wrote the file, or their directory was moved or deleted.
void add_titled(std::vector<running_container>& all, const fs::path& containers) {
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator("/proc", ignored)) {
    const auto name = entry.path().filename().string();
    pid_t pid = 0;
    std::from_chars(name.data(), name.data() + name.size(), pid);
    if (pid == 0) continue;
    auto read = storage::read_file(entry.path().string() + "/cmdline");  // it may end meanwhile
    const auto found = read ? monitor_in(pid, *std::move(read)) : std::nullopt;
    const auto known = [pid](const running_container& r) { return r.monitor.pid == pid; };
    if (!found || std::ranges::any_of(all, known) || !shares_pid_namespace(pid)) continue;
    const auto place = found->directory.parent_path();
    if (place != containers && !fs::equivalent(place, containers, ignored)) continue;
    const auto init = found->qemu != 0 ? mark_of(found->qemu) : child_of(pid);
    if (const auto monitor = mark_of(pid))
      all.push_back({.name = found->directory.filename(),
                     .init = init.value_or(process_mark{}),
                     .monitor = *monitor,
                     .is_machine = found->qemu != 0});
  }
}

/// What the first process of a container takes for the wish to shut down: systemd and its like
/// block SIGRTMIN+3 to read it, others know SIGPWR.
int shutdown_signal(pid_t init) {
  std::ifstream status("/proc/" + std::to_string(init) + "/status");
  for (std::string line; std::getline(status, line);)
    if (line.starts_with("SigBlk:")) {
      const auto blocked = std::strtoull(line.c_str() + 7, nullptr, 16);
      const int wanted = SIGRTMIN + 3;
      return (blocked >> (wanted - 1) & 1U) != 0 ? wanted : SIGPWR;
    }
  return SIGPWR;
}

}  // namespace

std::vector<running_container> running_in(const std::string& data_dir,
                                          const std::set<object_id>* only) {
  std::vector<running_container> all;
  for (const auto& containers : own_containers(data_dir)) {
    add_marked(all, containers, only);
    add_titled(all, containers);
  }
  if (only)
    std::erase_if(all, [&](const auto& r) { return !only->contains(container_of_name(r.name)); });
  return all;
}

std::vector<running_container> running_without_files(const std::string& data_dir) {
  std::vector<running_container> all;
  add_titled(all, containers_directory(data_dir));
  std::erase_if(all, [&](const running_container& r) {
    std::error_code ignored;
    return fs::exists(fs::symlink_status(containers_directory(data_dir) + "/" + r.name, ignored));
  });
  return all;
}

std::string names_of(const std::vector<running_container>& all) {
  std::string names;
  for (const auto& r : all)
    names += (names.empty() ? "" : ", ") + r.name + " (process " + std::to_string(r.init.pid) + ")";
  return names;
}

status end_running(const std::string& data_dir, const std::vector<running_container>& all) {
  for (const auto& r : all) {
    thaw(data_dir, container_of_name(r.name));
    if (r.is_machine)
      begin_kill(r.monitor, SIGPWR);  // it presses the power button
    else
      begin_kill(r.init, shutdown_signal(r.init.pid));
  }
  const auto begun = std::chrono::steady_clock::now();
  for (const auto& r : all) {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
        begun + std::chrono::seconds(r.patience_s) - std::chrono::steady_clock::now());
    if (!wait_until_ended(r.init, std::max(0, static_cast<int>(left.count())))) {
      begin_kill(r.init, SIGKILL);
      if (!wait_until_ended(r.init, end_time_ms))
        return fail(errc::refused,
                    "container " + r.name + " did not exit: process " + std::to_string(r.init.pid));
    }
    if (wait_until_ended(r.monitor, end_time_ms)) continue;
    begin_kill(r.monitor, SIGKILL);
    if (!wait_until_ended(r.monitor, end_time_ms))
      return fail(errc::refused, "the monitor of container " + r.name + " did not exit: process " +
                                     std::to_string(r.monitor.pid));
  }
  for (const auto& r : all) remove_cgroups(data_dir, container_of_name(r.name));
  return ok();
}

}  // namespace muster::instances
