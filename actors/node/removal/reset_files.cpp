#include "actors/node/removal/reset_files.hpp"

#include "actors/host/limits/running.hpp"
#include "actors/host/net/daemon_program.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/identity.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <vector>

namespace muster::node {

namespace fs = std::filesystem;

namespace {

constexpr const char* notice_file = "removed";
constexpr const char* mark_file = "reset";
constexpr const char* making = "before-reset.made";
constexpr const char* kept = "before-reset";

std::string at(const std::string& data_dir, const std::string& name) {
  return data_dir + "/" + name;
}

bool contains(const std::vector<std::string>& all, const std::string& one) {
  return std::find(all.begin(), all.end(), one) != all.end();
}

/// What lies on its pools, and says what was made here, stays: it is not the cluster's.
bool goes(const std::string& name, aside what) {
  static const std::vector<std::string> membership{
      "identity",  "identity.made", "raft",         "raft.made",        "state",
      "condemned", "cluster.crt",   "cluster.key",  "cluster.next.crt", "cluster.next.key",
      "join",      "join.accepted", "before-join",  notice_file,        "containers",
      "logs",      "applied",       "network-logs", "superseded",       "members"};
  static const std::vector<std::string> stays{
      "server.crt",    "server.key",   "server.ca", "ca.crl", making,     mark_file,
      "unix.socket",   "incus.pid",    "number",    "clock",  "made",     "storage-pools",
      "disks",         "images",       "backups",   "trash",  "set-back", "begun",
      "running-clock", "quorum-alert", "networks"};  // programs that serve them know their files
                                                     // there
  const bool is_kept = name.starts_with(kept);
  return what == aside::everything ? !is_kept && !contains(stays, name)
                                   : contains(membership, name);
}

/// The first is before-reset, the next before-reset-2.
std::string kept_place(const std::string& data_dir, std::uint64_t number) {
  return at(data_dir, kept + (number == 1 ? std::string{} : "-" + std::to_string(number)));
}

/// 0: nothing was kept yet.
std::uint64_t last_kept(const std::string& data_dir) {
  std::uint64_t last = 0;
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(data_dir, failed)) {
    const auto name = entry.path().filename().string();
    if (name == kept) last = std::max<std::uint64_t>(last, 1);
    if (name.starts_with(std::string(kept) + "-"))
      last = std::max(last, units::number(name.substr(std::strlen(kept) + 1)).value_or(0));
  }
  return last;
}

/// The last step.
status keep(const std::string& data_dir) {
  std::error_code failed;
  const auto made = at(data_dir, making);
  if (!fs::exists(made, failed)) return ok();
  if (fs::is_empty(made, failed))
    fs::remove(made, failed);
  else
    fs::rename(made, kept_place(data_dir, last_kept(data_dir) + 1), failed);
  if (failed) return fail(errc::refused, "cannot save the old state: " + failed.message());
  return storage::sync_directory(data_dir);
}

/// Returns whether an operator has mounted a disk on a directory that outlasts a reset. On a pool's
/// directory, muster itself mounts only btrfs, tmpfs and the volumes of a volume driver.
bool is_operators_disk(const fs::path& data_dir, const fs::path& point) {
  if (point.parent_path() == data_dir) return !goes(point.filename(), aside::everything);
  const auto type = storage::block_file_system_of(point);
  return point.parent_path() == data_dir / "storage-pools" && !type.empty() && type != "btrfs" &&
         !storage::volume_pool_at(point);
}

/// Nothing is moved away below a container, nor together with a mount.
status let_go(const std::string& data_dir, aside what) {
  if (const auto running = instances::running_in(data_dir); !running.empty())
    return fail(errc::refused,
                "containers are running from " + data_dir + ": " + instances::names_of(running) +
                    ". The reset would move their files while they run: stop them first");
  // The members that remain take over the shared addresses and the routes.
  for (const char* pid_file : {paths::keepalived_pid, paths::bird_pid})
    if (auto stopped = host_net::daemon_program(data_dir + pid_file).stop(); !stopped)
      return stopped;
  if (what != aside::everything) return instances::unmount_below(at(data_dir, "containers"));
  std::error_code none;
  const auto top = fs::canonical(data_dir, none);
  // The monitor of an instance that has just stopped still uses the instance's pool.
  constexpr std::chrono::seconds busy_time_max(15);
  auto unmounted = ok();
  const auto waited = storage::wait_until(
      std::chrono::steady_clock::now() + busy_time_max, "busy storage pools",
      storage::every(std::chrono::milliseconds(100)), [&] {
        unmounted = instances::unmount_below(
            data_dir, [&](const fs::path& point) { return is_operators_disk(top, point); });
        return unmounted.ok();
      });
  return waited ? ok() : unmounted;
}

}  // namespace

status store_removed(const std::string& data_dir, const removal_notice& notice) {
  return storage::write_file_durably(at(data_dir, notice_file),
                                     (notice.forced ? "forced\n" : "empty\n") + notice.text);
}

std::optional<removal_notice> load_removed(const std::string& data_dir) {
  auto content = storage::read_file(at(data_dir, notice_file));
  if (!content) return std::nullopt;
  const auto line = std::min(content->find('\n'), content->size());
  return removal_notice{content->substr(std::min(line + 1, content->size())),
                        content->substr(0, line) != "empty"};
}

std::string kept_last(const std::string& data_dir) {
  const auto last = last_kept(data_dir);
  return last == 0 ? std::string{} : kept_place(data_dir, last);
}

status put_aside(const std::string& data_dir, aside what) {
  const auto mark = what == aside::everything ? "everything" : "membership";
  if (auto free = let_go(data_dir, what); !free) return free;
  if (auto marked = storage::write_file_durably(at(data_dir, mark_file), mark); !marked)
    return marked;
  fault_point("reset.after_mark");
  return finish_put_aside(data_dir);
}

status finish_put_aside(const std::string& data_dir) {
  auto mark = storage::read_file(at(data_dir, mark_file));
  if (!mark) return keep(data_dir);
  const auto what = *mark == "everything" ? aside::everything : aside::membership;
  if (auto free = let_go(data_dir, what); !free) return free;
  std::error_code failed;
  // A guard ends when its file is deleted. With a moved file, the guard would keep its expired
  // lease, and kill the instances that return to this server.
  if (what == aside::everything) fs::remove(data_dir + paths::guard, failed);
  if (failed)
    return fail(errc::refused,
                "cannot delete " + data_dir + paths::guard + ": " + failed.message());
  std::vector<std::string> names;
  for (const auto& entry : fs::directory_iterator(data_dir, failed))
    if (goes(entry.path().filename(), what)) names.push_back(entry.path().filename());
  if (what == aside::everything && !names.empty())
    if (auto noted = storage::begin_new_lineage(data_dir); !noted) return noted;
  fs::create_directories(at(data_dir, making), failed);
  for (const auto& name : names) {
    fs::rename(at(data_dir, name), at(data_dir, making) + "/" + name, failed);
    if (failed) return fail(errc::refused, "cannot move " + name + ": " + failed.message());
    fault_point("reset.while_moving");
  }
  if (auto synced = storage::sync_directory(data_dir); !synced) return synced;
  fs::remove(at(data_dir, mark_file), failed);
  if (failed)
    return fail(errc::refused, "cannot remove the reset marker file: " + failed.message());
  fault_point("reset.before_swap");
  return keep(data_dir);
}

}  // namespace muster::node
