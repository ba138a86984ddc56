#include "actors/workflows/instances/stored_backups.hpp"

#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/workflows/context.hpp"
#include "actors/workflows/volumes/backup_handover.hpp"
#include "storage/instances/trash.hpp"

#include <filesystem>
#include <set>

namespace muster::workflows {

namespace {

/// Cleans up the files of the backups that this member stores. A file is deleted only if this
/// process has seen the backup's record, and then the deletion of that record.
class stored_backups {
public:
  explicit stored_backups(const context& ctx) : ctx_(ctx) {}

  void reconcile() {
    const auto passed = hand_over_volume_backups(ctx_);
    reconcile::record_job({"send the backups of moved volumes"}, passed);
    const auto error = passed ? "" : passed.error().detail;
    if (std::exchange(last_error_, error) != error && !passed) ctx_.log("warning", error);
    remove_deleted();
  }

private:
  void remove_deleted() {
    const auto& data_dir = ctx_.server().data_dir();
    std::error_code absent;
    if (files_.empty() &&
        !std::filesystem::exists(instances::backups_directory(data_dir, ""), absent))
      return;
    const auto me = ctx_.server().acting();
    if (!me) return files_.clear();
    if (std::exchange(cluster_, me->cluster) != me->cluster) files_.clear();
    std::set<std::string> recorded;
    for (const auto& stored : me->view->all<backup>()) {
      const auto of = me->view->row<instance>(stored.home, parent_of(stored).id);
      if (!of || (stored.stored_on ? stored.stored_on : of->owner) != me->self) continue;
      const auto path = instances::backup_path(data_dir, *of, stored);
      recorded.insert(path);
      // The record is new if the instance was undeleted on another member.
      if (files_.insert_or_assign(key_of(stored), path).second && stored.stored_on)
        instances::take_backup_from_trash(data_dir, path);
    }
    std::erase_if(files_, [&](const auto& one) {
      if (me->view->get(one.first)) return false;
      if (recorded.contains(one.second)) return true;
      const auto of = me->view->referring<instance>(by_id(table::instance, one.first.project));
      // If this member owns the instance, the request that deletes the backup removes the file.
      if (!of.empty() && of.front().owner == me->self) return true;
      if (!std::filesystem::exists(one.second, absent)) return true;
      const auto moved = instances::move_backup_to_trash(data_dir, one.second);
      reconcile::record_job({"remove the deleted backup " + one.second}, moved,
                            std::chrono::minutes(1));
      if (!moved)
        ctx_.log("warning",
                 "Failed to remove the deleted backup " + one.second + ": " + moved.error().detail);
      return moved.ok();
    });
  }

  const context& ctx_;
  std::string last_error_;
  std::string cluster_;
  std::map<row_key, std::string> files_;
};

}  // namespace

periodic_settings make_backup_cleaner(const context& ctx, raft::stop_member stop) {
  const auto look = [state = std::make_shared<stored_backups>(ctx)] {
    state->reconcile();
    return std::chrono::milliseconds(2000);
  };
  return {"stored-backups", look, std::move(stop)};
}

}  // namespace muster::workflows
