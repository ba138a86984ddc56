#include "actors/replicas/kept_files.hpp"

#include "actors/instances/recovery/lost.hpp"
#include "actors/instances/recovery/moved_files.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/instances/trash.hpp"

namespace muster::replicas {

namespace {

/// Returns the name under which `muster undelete` lists the files, with their path.
std::string describe_kept_files(const std::string& data_dir, const std::string& path) {
  for (const auto& one : instances::find_deleted(data_dir)) {
    if (one.what.folder != path) continue;
    if (const auto* i = std::get_if<instance>(&one.what.was.row))
      return i->name + " (" + path + ")";
    if (const auto* v = std::get_if<volume>(&one.what.was.row)) return v->name + " (" + path + ")";
  }
  return path;
}

/// Logs a warning about files kept after a failover, and raises or updates that warning in the
/// cluster. Returns whether the cluster has stored the warning.
bool warn_of_kept_files(const context& ctx, const char* type, const std::string& text) {
  ctx.log("warning", std::string(type) + ": " + text);
  const auto raised = ctx.submit(
      internal_caller("trash"), raise_warning{type, ctx.server().self(), {}, text, severity::high});
  if (!raised) ctx.log("warning", "Failed to store that warning: " + raised.error().detail);
  return raised.ok();
}

/// Returns whether files kept after a failover must be deleted to free space. That is the case once
/// half of the space that muster keeps in reserve on the disk is used, and the operator has had ten
/// minutes to act on the warning. The operator gets only 30 seconds if the disk is so full that the
/// member will soon be unable to write its Raft log.
bool must_release(const storage::disk_space& disk, clock::duration warned_for) {
  using namespace std::chrono_literals;
  return (disk.free < disk.reserve / 2 && warned_for >= 10min) ||
         (disk.free < disk.reserve / 10 && warned_for >= 30s);
}

void release_one(const context& ctx, const std::vector<std::string>& oldest_first,
                 clock::duration warned_for) {
  const auto& data_dir = ctx.server().data_dir();
  for (const auto& path : oldest_first) {
    const auto disk = storage::space_of(path);
    if (!disk || !must_release(*disk, warned_for) || instances::has_ordinary_trash(data_dir, path))
      continue;
    if (!warn_of_kept_files(ctx, warning_type::kept_files_deleted,
                            describe_kept_files(data_dir, path) + " is deleted because only " +
                                std::to_string(disk->free >> 20) + " MiB of its disk were free"))
      return;
    if (auto released = instances::release_kept_files(path); !released)
      ctx.log("error", released.error().detail);
    return;
  }
}

}  // namespace

void guard_kept_files(const context& ctx, std::optional<clock::time_point>& warned_at) {
  const auto me = ctx.server().acting();
  if (!me) return;
  warn_on_error(instances::release_replicated_files(*me->view, ctx.server().data_dir()),
                "Failed to release the former files of a moved instance");
  auto at_risk = instances::kept_after_failover(ctx.server().data_dir());
  std::erase_if(at_risk, [](const auto& path) { return storage::check_room(path, 0).ok(); });
  if (at_risk.empty()) {
    warned_at.reset();
    if (!state::is_raised(*me->view, warning_type::kept_files_at_risk, me->self, {})) return;
    const auto settled = ctx.submit(internal_caller("trash"),
                                    settle_warning{warning_type::kept_files_at_risk, me->self, {}});
    if (!settled) ctx.log("warning", "Failed to resolve a warning: " + settled.error().detail);
    return;
  }
  if (warned_at) return release_one(ctx, at_risk, clock::now() - *warned_at);
  const auto others = at_risk.size() - 1;
  if (warn_of_kept_files(
          ctx, warning_type::kept_files_at_risk,
          "the disk of " + describe_kept_files(ctx.server().data_dir(), at_risk.front()) +
              (others == 0 ? "" : " and " + std::to_string(others) + " more") +
              " is full. If it fills further, these files are deleted within minutes. Free some "
              "space, or save them with `muster undelete`"))
    warned_at = clock::now();
}

}  // namespace muster::replicas
