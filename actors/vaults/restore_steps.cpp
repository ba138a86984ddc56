#include "actors/vaults/restore_steps.hpp"

#include "actors/vaults/restore_plan.hpp"
#include "actors/vaults/saving.hpp"
#include "actors/vaults/vault_work.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

std::string project_in(const std::string& shown) { return shown.substr(0, shown.find('/')); }
std::string name_in(const std::string& shown) { return shown.substr(shown.rfind('/') + 1); }

/// Chooses the member to restore on: the requested member, else the member that has the instance or
/// its volumes, else the owner at the time of the backup, else this member.
result<member> member_for(const context& ctx, const found_backup& found,
                          const restore_selection& request) {
  const auto s = ctx.server().local_view();
  if (const auto& target = request.query.member; !target.empty()) {
    const auto m = s->by_name<member>({}, target);
    if (m && m->is_witness) return witness_refusal(m->name);
    return m ? result<member>(*m) : fail(errc::not_found, "Cluster member not found");
  }
  auto m = s->by_name<member>({}, found.backup.owner);
  for (const auto& v : found.backup.volumes)
    for (const auto& kept : volumes_of_origin(*s, v.origin, project_in(v.shown), name_in(v.shown)))
      if (volume_origin(kept) == v.origin) m = s->row<member>({}, {kept.owner.value});
  for (const auto& i : s->referring<instance>(by_uuid(found.origin)))
    m = s->row<member>({}, {i.owner.value});
  if (!m || !ctx.online().contains(m->id()) || m->state != member_state::created)
    m = s->row<member>({}, {ctx.server().self().value});
  if (m && m->is_witness) return witness_refusal(m->name);
  return m ? result<member>(*m) : fail(errc::not_found, "Cluster member not found");
}

/// Fails if the step has options that its target member may ignore because it runs an earlier
/// release.
status check_target_understands(const context& ctx, const restore_step& step,
                                const saved_backup& b) {
  const auto& r = step.request;
  const bool is_plain = !r.is_dry_run && !r.copies_volumes && r.volume.empty() &&
                        r.pools.names.empty() && r.networks.names.empty() &&
                        r.project == project_in(b.shown);
  if (is_plain || step.on.id() == ctx.server().self() ||
      supports(*ctx.server().local_view(), feature::extended_vaults))
    return ok();
  return fail(errc::bad_request,
              "Cannot restore with these options on " + step.on.name +
                  ": upgrade all cluster members first, or run the command there");
}

result<restore_step> step_for(const context& ctx, const found_backup& found,
                              const restore_selection& request) {
  const auto on = member_for(ctx, found, request);
  MUSTER_TRY(on);
  restore_step step{request_for(found, request), *on};
  const auto understood = check_target_understands(ctx, step, found.backup);
  return understood ? result<restore_step>(std::move(step)) : understood.error();
}

status run_restore_step(const context& ctx, const vault_job& job, const vault& v,
                        const restore_step& step) {
  const auto report = request_vault_work(
      ctx, job, step.on, calls::restore_from_vault{{v.head.id, job.id()}, step.request});
  if (report) job.add_output(report->data);
  return report ? ok() : status(report.error());
}

void warn_if_foreign(const context& ctx, const vault_job& job, const saved_backup& b) {
  if (b.cluster != cluster_of(*ctx.server().local_view()))
    job.add_output("Note: restoring from the backups of another cluster, " + b.cluster);
}

/// Returns the newest backup of each instance and volume that was in the project at the time of its
/// last backup.
result<std::vector<saved_backup>> newest_of_project(const context& ctx, const vault_job& job,
                                                    const vault& v, const backup_query& query) {
  auto all = backups_in(ctx, job.open(v), v);
  if (all)
    all = of_one_cluster(*std::move(all), cluster_of(*ctx.server().local_view()), query.cluster);
  MUSTER_TRY(all);
  std::set<std::string> seen;
  std::erase_if(*all,
                [&](auto& b) { return b.time_ms > query.at_ms || !seen.insert(b.of).second; });
  std::erase_if(*all, [&](auto& b) { return !b.shown.starts_with(query.project + "/"); });
  if (!all->empty()) return all;
  return fail(errc::not_found, "the vault has no backup of project " + in_quotes(query.project) +
                                   " from this cluster at that time: see muster vault list " +
                                   v.name);
}

/// Returns the stable ids (`vault_note::name`) of the project's instances and volumes, one per
/// line. Combines the lists that two backup runs have stored: the last run of this vault, and the
/// last run of any vault in the repository.
result<std::string> origins_at_last_run(const repository& repo, const vault& v,
                                        const std::vector<saved_backup>& newest) {
  std::string all;
  std::set<std::string> vaults;
  for (const auto& b : newest) {
    if ((!vaults.empty() && b.vault_name != v.name) || !vaults.insert(b.vault_name).second)
      continue;
    const auto text = repo.read(b.id, project_file_name);
    MUSTER_TRY(text);
    all += *text;
  }
  return all;
}

struct existing_object {
  member_id owner;
  std::string name;
  bool has_files = true;
};

/// Returns the existing object that corresponds to a backup: the saved object itself, or its
/// restored copy in the destination project.
std::optional<existing_object> existing_for(const state_view& s, const saved_backup& b,
                                            const restore_request& request) {
  const bool is_elsewhere = request.project != project_in(b.shown);
  const project_id home{s.find(table::project, {}, request.project).value_or(object_id{}).value};
  if (is_of_volume(b.of)) {
    for (const auto& v : volumes_of_origin(s, b.of, request.project, name_in(b.shown)))
      if (!is_elsewhere || v.head.project == home_of(s, home, "storage.volumes"))
        return existing_object{v.owner, v.name};
    return std::nullopt;
  }
  for (const auto& uuid : {b.of, uuid_of_copy(b.of, request.step)})
    for (const auto& i : s.referring<instance>(by_uuid(uuid)))
      if (!is_elsewhere || i.head.project == home)
        return existing_object{
            i.owner, i.name,
            i.status != instance_status::error && i.status != instance_status::creating};
  return std::nullopt;
}

/// For the backup `b` of an instance that still exists, adds a restore step for each of its volumes
/// that has been deleted since the backup.
status add_deleted_volumes(const context& ctx, const state_view& s, const saved_backup& b,
                           const restore_selection& request, std::vector<restore_step>& steps) {
  for (const auto& v : b.volumes) {
    if (v.origin.empty() || !current_name(s, v.origin, v.shown).empty() ||
        std::any_of(steps.begin(), steps.end(),
                    [&](auto& one) { return one.request.origin == v.origin; }))
      continue;
    auto step =
        step_for(ctx, {b, v.origin, v.shown, v.shown.substr(v.shown.find('/') + 1)}, request);
    MUSTER_TRY(step);
    steps.push_back(*std::move(step));
  }
  return ok();
}

status restore_project(const context& ctx, const vault_job& job, const vault& v,
                       restore_selection request) {
  request.options.is_one_of_many = true;
  const auto all = newest_of_project(ctx, job, v, request.query);
  const auto had = all ? origins_at_last_run(job.open(v), v, *all) : all.error();
  MUSTER_TRY(had);
  warn_if_foreign(ctx, job, all->front());
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  const auto& s = *now->state;
  std::vector<restore_step> steps;
  std::size_t failures = 0;
  for (const auto& b : *all) {
    found_backup found{b, b.of, b.shown};
    const auto there = existing_for(s, b, request_for(found, request));
    if (there) found.shown = b.shown.substr(0, b.shown.rfind('/') + 1) + there->name;
    auto step = step_for(ctx, found, request);
    MUSTER_TRY(step);
    const bool is_wanted = is_outstanding(s, v, b.of, step->request.step);
    if (auto online = there ? check_owner_online(ctx, s, there->owner, b.shown) : ok(); !online) {
      ++failures;
      job.add_output(b.shown + " was not restored: " + online.error().detail);
    } else if (there && there->has_files && !is_wanted) {
      job.add_output((request.options.project.empty() ? b.shown : step->request.step) +
                     " already exists, and stays as it is");
      MUSTER_TRY(add_deleted_volumes(ctx, s, b, request, steps));
    } else if (std::any_of(steps.begin(), steps.end(),
                           [&](auto& one) { return one.request.origin == b.of; })) {
      // A step already restores this volume from a newer backup of its instance.
      continue;
    } else if (!there && !is_wanted && had->find(b.of + "\n") == std::string::npos) {
      job.add_output(b.shown +
                     " was deleted before the last backup run: name it explicitly to restore it");
    } else {
      steps.push_back(*std::move(step));
    }
  }
  return run_restore_steps(ctx, job, v, steps, failures);
}

/// Fills in `b.volumes` from the backup's record.json, for backups of earlier releases, whose tags
/// do not list the volumes.
status load_volumes(const repository& repo, saved_backup& b) {
  if (b.lists_volumes || b.of == records_note || is_of_volume(b.of)) return ok();
  const auto record = read_saved_record(repo, b.id);
  MUSTER_TRY(record);
  b.volumes = record->contained();
  b.lists_volumes = true;
  return ok();
}

}  // namespace

result<found_backup> find_backup(const context& ctx, const vault_job& job, const vault& v,
                                 const backup_query& query) {
  const auto repo = job.open(v);
  auto all = backups_in(ctx, repo, v);
  MUSTER_TRY(all);
  std::set<std::string> seen;
  const bool is_volume = query.name.find('/') != std::string::npos;
  for (auto& b : *all)
    if (is_volume && b.time_ms <= query.at_ms && b.id.starts_with(query.id) &&
        seen.insert(b.of).second)
      MUSTER_TRY(load_volumes(repo, b));
  auto found = resolve_backup(*ctx.server().local_view(), *all, query);
  MUSTER_TRY(found);
  warn_if_foreign(ctx, job, found->backup);
  if (!found->remark.empty()) job.add_output(found->remark);
  return found;
}

restore_request request_for(const found_backup& found, const restore_selection& options) {
  auto request = options.options;
  request.id = found.backup.id;
  request.time_ms = found.backup.time_ms;
  request.origin = found.origin;
  request.volume = found.volume;
  if (request.project.empty()) request.project = project_in(found.shown);
  request.is_copy = !options.as.empty();
  request.name = request.is_copy ? options.as : name_in(found.shown);
  const auto first = found.shown.find('/');
  const auto last = found.shown.rfind('/');
  const auto pool =
      first == last ? "" : request.pools(found.shown.substr(first + 1, last - first - 1)) + "/";
  request.step = request.project + "/" + pool + request.name;
  return request;
}

status run_restore_steps(const context& ctx, const vault_job& job, const vault& v,
                         const std::vector<restore_step>& steps, std::size_t failures) {
  const bool is_dry_run = !steps.empty() && steps[0].request.is_dry_run;
  for (const auto& step : steps)
    MUSTER_TRY(is_dry_run ? ok()
                          : store_restore_step(ctx, job.by(), v, step.request, step.on.name));
  std::size_t number = 0;
  for (const auto& step : steps) {
    MUSTER_TRY(job.check());
    job.progress((is_dry_run ? "Planning " : "Restoring ") + step.request.step, ++number,
                 steps.size());
    const auto done = run_restore_step(ctx, job, v, step);
    if (done) continue;
    ++failures;
    job.add_output(step.request.step +
                   (is_dry_run ? " cannot be restored: " : " was not restored: ") +
                   done.error().detail);
    if (!is_dry_run)
      record_restore_failure(ctx, job.by(), v, step.request, step.on.name, done.error().detail);
  }
  if (failures == 0) return ok();
  return fail(errc::refused,
              "Failed to " + std::string(is_dry_run ? "plan the restore of " : "restore ") +
                  std::to_string(failures) +
                  " of the instances and volumes. Remove the causes above, and repeat the command");
}

status restore_from(const context& ctx, const vault_job& job, const vault& v,
                    const restore_selection& request) {
  if (request.query.name.empty() && request.query.id.empty())
    return restore_project(ctx, job, v, request);
  const auto found = find_backup(ctx, job, v, request.query);
  const auto step = found ? step_for(ctx, *found, request) : found.error();
  MUSTER_TRY(step);
  job.progress("Restoring " + step->request.step, 1, 1);
  return run_restore_step(ctx, job, v, *step);
}

}  // namespace muster::workflows
