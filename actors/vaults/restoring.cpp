#include "actors/vaults/restoring.hpp"

#include "actors/state/volumes.hpp"
#include "actors/vaults/backup_origins.hpp"
#include "actors/vaults/restore_plan.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/staging_directory.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <filesystem>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// Makes a restored disk image sparse again, by freeing the blocks of zeros that restic has
/// written.
void punch_holes(const std::string& disk) {
  std::error_code none;
  if (std::filesystem::is_regular_file(std::filesystem::symlink_status(disk, none)))
    ignore_error(host::run_program({"fallocate", "--dig-holes", disk}, std::chrono::hours(1)),
                 "the disk image is complete, and only takes more space");
}

/// Returns the path of the restore journal, a file that names the records which a restore is
/// creating. The file is deleted once all those records exist.
std::string restore_journal(const context& ctx) {
  return ctx.server().data_dir() + paths::vault_restore;
}

result<storage::resource_lock> lock_restore_journal() {
  storage::resource_lock held(storage::lock_kind::restore_journal, {}, std::chrono::minutes(10));
  if (!held)
    return fail(errc::busy,
                "Another restore is being committed on this member: repeat the command later");
  return held;
}

status delete_restore_journal(const context& ctx) {
  ::unlink(restore_journal(ctx).c_str());
  return storage::sync_directory(ctx.server().data_dir());
}

/// Finishes or rolls back the restore that the journal describes, and deletes the journal. If the
/// restored instance is incomplete, the records that the restore created are deleted first.
status finish_restore_journal(const context& ctx, const caller& by) {
  const auto path = restore_journal(ctx);
  if (::access(path.c_str(), F_OK) != 0) return ok();
  const auto text = storage::read_file(path);
  const auto journal = text ? json_object::parse(*text) : text.error();
  if (!journal)
    return fail(errc::refused,
                "Cannot read " + path + ": " + journal.error().detail + ". Delete it");
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  auto unfinished = journal->list("volumes").value_or(std::vector<std::string>{});
  for (const auto& i : now->state->referring<instance>(by_uuid(journal->text("instance")))) {
    if (i.tree != journal->text("tree")) continue;
    if (journal->flag("had_record") ||
        (i.status != instance_status::creating && i.status != instance_status::error)) {
      unfinished.clear();
      continue;
    }
    MUSTER_TRY(ctx.submit(by, erase_object{key_of(i), i.head.modified}));
    ignore_error(ctx.order(by, key_of(i), instances::orders::remove{i}),
                 "the periodic maintenance removes the files");
  }
  for (const auto& v : now->state->all<volume>()) {
    if (std::find(unfinished.begin(), unfinished.end(), v.uuid) == unfinished.end()) continue;
    const auto gone = delete_volume(ctx, by, v);
    if (gone) continue;
    // A volume that is in use is kept. It can be recognized by its origin, so a repeated restore
    // attaches it.
    ctx.log("warning",
            "Volume " + v.name + " of an unfinished restore stays: " + gone.error().detail);
    const auto code = gone.error().code;
    if (code != errc::bad_request && code != errc::conflict && code != errc::refused) return gone;
  }
  return delete_restore_journal(ctx);
}

/// Executes a restore plan: first fetches all files, then creates the records.
class restoration {
public:
  restoration(const context& ctx, const caller& by, restore_plan& plan)
      : ctx_(ctx), by_(by), plan_(plan) {}
  restoration(const restoration&) = delete;
  restoration& operator=(const restoration&) = delete;
  ~restoration() { release_volumes(); }

  status fetch_files(const repository& repo, const std::string& id) {
    std::vector<std::string> paths;
    for (const auto& v : plan_.volumes) {
      const volumes::place place{ctx_.server().data_dir(), v.pool, v.row.uuid, v.row.config};
      MUSTER_TRY(volumes::make(place, cluster_of(*current_view())));
      auto held = volumes::volume_lock::take(place.directory());
      MUSTER_TRY(held);
      staged_.push_back({v.row, place, *std::move(held)});
      into_.destinations[v.from.folder()] = place.files();
      paths.push_back("/" + v.from.folder());
      if (!v.row.content.empty()) into_.disks.push_back(volumes::disk_in(place));
    }
    if (plan_.next) {
      auto begun = staging_directory::begin(ctx_.server().data_dir(), plan_.root.pool);
      MUSTER_TRY(begun);
      stage_ = *std::move(begun);
      into_.target = plan_.root;
      into_.new_root = stage_->path() + "/own";
      paths.emplace_back("/rootfs");
      if (is_machine(*plan_.next)) into_.disks.push_back(into_.new_root + "/rootfs/root.img");
    }
    MUSTER_TRY(repo.restore(id, into_, paths));
    for (const auto& disk : into_.disks) punch_holes(disk);
    fault_point("vault.after_files");
    return ok();
  }

  status commit() {
    const auto held = lock_restore_journal();
    MUSTER_TRY(held);
    const auto done = create_objects();
    release_volumes();
    if (done) return delete_restore_journal(ctx_);
    ignore_error(finish_restore_journal(ctx_, by_.for_rollback()),
                 "the vault scheduler's next poll repeats the rollback");
    return done;
  }

private:
  /// The caller holds the lock of the restore journal, and rolls back after a failure.
  status create_objects() {
    MUSTER_TRY(finish_restore_journal(ctx_, by_.for_rollback()));
    MUSTER_TRY(make_project());
    if (plan_.next) MUSTER_TRY(write_journal());
    MUSTER_TRY(make_volumes());
    fault_point("vault.after_volumes");
    if (plan_.next) MUSTER_TRY(make_instance());
    fault_point("vault.after_instance");
    return ok();
  }

  struct staged_volume {
    volume row;
    volumes::place place;
    volumes::volume_lock held;  ///< keeps cleanup from deleting the files
    bool is_submitted = false;  ///< whether the volume's record was submitted
  };

  [[nodiscard]] std::unique_ptr<state_view> current_view() const {
    return ctx_.server().local_view();
  }
  /// Unlocks the volumes, and deletes the files of those that will get no record.
  void release_volumes() {
    for (const auto& one : staged_)
      if (!one.is_submitted)
        ignore_error(volumes::remove_unrecorded(one.place),
                     "a later cleanup removes directories that have no record");
    staged_.clear();
  }
  /// Creates a project or profile unless it exists. A restore on another member may have created it
  /// concurrently.
  template <class Row>
  status make_if_missing(const Row& row) {
    const auto find = [&] { return current_view()->find(Row::where, row.head.project, row.name); };
    const auto made = find() ? outcome{} : ctx_.submit(by_, create_object{row});
    return made || find() ? ok() : status(made.error());
  }

  status make_project() {
    MUSTER_TRY(make_if_missing(plan_.in));
    home_ = {current_view()->find(table::project, {}, plan_.in.name).value_or(object_id{}).value};
    for (auto p : plan_.profiles) {
      p.head.project = home_of(*current_view(), home_, "profiles");
      const auto there = current_view()->by_name<profile>(p.head.project, p.name);
      if (there && p.head.id && there->config.empty() && there->devices.empty()) {
        p.head = there->head;
        MUSTER_TRY(ctx_.submit(by_, replace_object{p, p.head.modified}));
      }
      MUSTER_TRY(make_if_missing(p));
    }
    return ok();
  }

  [[nodiscard]] status write_journal() const {
    json_writer w;
    w.begin_object().field("instance", plan_.next->uuid).field("tree", plan_.next->tree);
    std::vector<std::string> uuids;
    uuids.reserve(staged_.size());
    for (const auto& one : staged_) uuids.push_back(one.row.uuid);
    w.field("had_record", plan_.has_record).field("volumes", uuids);
    return storage::write_file_durably(restore_journal(ctx_), w.end_object().take());
  }

  status make_volumes() {
    for (auto& one : staged_) {
      one.row.head.project = home_of(*current_view(), home_, "storage.volumes");
      const auto s = current_view();
      if (const auto lost = state::find_volume(*s, one.row.head.project, one.place.pool,
                                               one.row.owner, one.row.name);
          lost && has_lost_files(*s, *lost))
        MUSTER_TRY(ctx_.submit(by_, erase_object{key_of(*lost), lost->head.modified}));
      one.is_submitted = true;
      if (auto made = create_volume_from_files(ctx_, by_, one.row, {},
                                               [](const auto&, const auto&) { return ok(); });
          !made)
        return made;
    }
    // Unlock the volumes, because creating the instance locks them again.
    release_volumes();
    return ok();
  }

  status make_instance() {
    auto& next = *plan_.next;
    next.head.project = home_;
    auto files = std::make_shared<instances::backup_request>();
    files->ready = into_.new_root;
    const auto here = current_view()->row<member>({}, {next.owner.value}).value_or(member{});
    if (!plan_.has_record) return create_with_files(ctx_, by_, next, {}, {files}, here, false);
    const instances::remake_request filled{.what = {key_of(next), next.head.modified, next},
                                           .how = instances::remake_request::files::staged,
                                           .theirs = files};
    return ctx_.order(
        by_, key_of(next),
        instances::orders::remake{std::make_shared<const instances::remake_request>(filled)});
  }

  const context& ctx_;
  const caller& by_;
  restore_plan& plan_;
  project_id home_;
  std::vector<staged_volume> staged_;
  std::shared_ptr<staging_directory> stage_;
  box::restic into_;
};

std::string indented_lines(const std::vector<std::string>& lines) {
  std::string text;
  for (const auto& line : lines) text += "\n  " + line;
  return text;
}

/// Starts the instance if the plan says so. Returns the first line of the report.
std::string finish_restore(const context& ctx, const caller& by, const restore_plan& plan,
                           const restore_request& request) {
  auto text = plan.next
                  ? plan.in.name + "/" + plan.next->name + " was restored on " + ctx.server().name()
              : plan.is_complete ? request.step + " was restored"
                                 : "";
  for (const auto& v : plan.volumes)
    text += (text.empty() ? "volume " : "; volume ") + v.row.name + " was restored";
  if (!plan.starts) return text;
  for (const auto& i : ctx.server().local_view()->referring<instance>(by_uuid(plan.next->uuid))) {
    const auto runs = ensure_running(ctx, by, i);
    text += runs ? "; the instance is running"
                 : "; the instance failed to start: " + runs.error().detail;
  }
  return text;
}

}  // namespace

result<std::string> restore_locally(const context& ctx, const vault_job& job, const vault& v,
                                    const restore_request& request) {
  MUSTER_TRY(request.is_dry_run ? ok() : roll_back_interrupted_restore(ctx));
  const auto repo = job.open(v);
  auto saved = read_saved_record(repo, request.id);
  auto plan = saved ? plan_restore(ctx, job.by(), v, request, *std::move(saved)) : saved.error();
  MUSTER_TRY(plan);
  const auto as_of = request.step.empty() ? "" : " (as of " + format_minute(request.time_ms) + ")";
  if (!plan->replaced_by.empty()) {
    const auto erased = request.is_dry_run ? ok() : erase_restore_step(ctx, job.by(), v, request);
    MUSTER_TRY(erased);
    return request.step + " is left out: application " + plan->replaced_by + " has replaced it";
  }
  if (request.is_dry_run)
    return request.step +
           (plan->is_complete ? " is already restored on " : " would be restored on ") +
           ctx.server().name() + " from backup " + request.id.substr(0, 8) + as_of +
           indented_lines(plan->actions) + indented_lines(plan->remarks);
  if (!plan->is_complete) {
    restoration work(ctx, job.by(), *plan);
    const auto restore = [&]() -> status {
      MUSTER_TRY(store_restore_step(ctx, job.by(), v, request, ctx.server().name()));
      MUSTER_TRY(work.fetch_files(repo, request.id));
      MUSTER_TRY(job.check());
      return work.commit();
    };
    if (const auto done = restore(); !done) {
      record_restore_failure(ctx, job.by().for_rollback(), v, request, ctx.server().name(),
                             done.error().detail);
      return done.error();
    }
  }
  const auto text =
      finish_restore(ctx, job.by(), *plan, request) + as_of + indented_lines(plan->remarks);
  const auto erased = erase_restore_step(ctx, job.by(), v, request);
  return erased ? result<std::string>(text) : erased.error();
}

bool has_restore_journal(const context& ctx) {
  return ::access(restore_journal(ctx).c_str(), F_OK) == 0;
}

status roll_back_interrupted_restore(const context& ctx) {
  if (!has_restore_journal(ctx)) return ok();
  const auto held = lock_restore_journal();
  return held ? finish_restore_journal(ctx, internal_caller("vault")) : held.error();
}

}  // namespace muster::workflows
