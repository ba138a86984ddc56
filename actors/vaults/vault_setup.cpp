#include "actors/vaults/vault_setup.hpp"

#include "actors/node/secrets.hpp"
#include "actors/vaults/vault_runs.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/features.hpp"
#include "storage/data_layout.hpp"
#include "storage/owners/hanging_pools.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <filesystem>
#include <sys/stat.h>

namespace muster::workflows {

namespace {

constexpr std::size_t random_key_bytes = 24;

/// Returns a warning if the vault is a directory on the same file system as this server's root
/// directory, its data directory or one of its pools. Otherwise returns an empty string.
std::string own_disk_warning(const context& ctx, const vault& v) {
  const auto to = value_in(v.config, "to");
  if (!to.starts_with('/')) return {};
  struct stat vault_disk{};
  for (std::filesystem::path at = to; ::stat(at.c_str(), &vault_disk) != 0; at = at.parent_path())
    if (!at.has_relative_path()) return {};
  std::vector<std::string> own{"/", ctx.server().data_dir()};
  const auto hanging = storage::hanging_pools(ctx.server().data_dir());
  for (const auto& pool : ctx.server().local_view()->all<storage_pool>())
    if (!hanging.contains(pool.name))
      own.push_back(paths::pool(ctx.server().data_dir(), pool.name));
  for (const auto& path : own)
    if (struct stat disk{}; ::stat(path.c_str(), &disk) == 0 && disk.st_dev == vault_disk.st_dev)
      return to + " is on this server's own disk (the file system of " + path +
             "), and is lost with it. If it should be on a share, check that the share is mounted";
  return {};
}

/// Sets records=false on a vault that covers only part of the cluster, unless the user has set that
/// key, so that the vault does not save the cluster's records.
void omit_records_if_scoped(const context& ctx, const vault_job& job, vault& v) {
  if (!is_scoped(v) || v.config.contains("records")) return;
  if (!supports(*ctx.server().local_view(), feature::extended_vaults)) {
    job.add_output(
        "Warning: until all members are upgraded, this vault also saves the cluster's records, "
        "with all its secrets");
    return;
  }
  v.config["records"] = "false";
  job.add_output(
      "This vault is for part of the cluster, and does not save the cluster's records; "
      "records=true adds them");
}

status open_or_create(const context& ctx, const vault_job& job, const vault& v,
                      new_repository rule) {
  const auto repo = job.open(v);
  const auto to = value_in(v.config, "to");
  const auto warning = own_disk_warning(ctx, v);
  const auto is_there = repo.exists();
  MUSTER_TRY(is_there);
  if (!*is_there && rule == new_repository::refused)
    return fail(errc::not_found,
                "There is no repository in " + to + ": check that it is mounted or reachable");
  if (!*is_there && rule == new_repository::not_on_own_disk && !warning.empty())
    return fail(errc::conflict, "No repository was created: " + warning);
  if (auto made = *is_there ? ok() : repo.create(); !made) return made;
  job.add_output(
      (*is_there ? "Opened the existing repository in " : "Created a new repository in ") + to);
  if (!warning.empty()) job.add_output("Warning: " + warning);
  if (!*is_there) return ok();
  const auto all = repo.list();
  MUSTER_TRY(all);
  const auto own = cluster_of(*ctx.server().local_view());
  const auto others =
      std::count_if(all->begin(), all->end(), [&](auto& b) { return b.cluster != own; });
  job.add_output("Backups in it: " + std::to_string(all->size()) +
                 ", from other clusters: " + std::to_string(others));
  if (value_in(v.config, "records") == "false" &&
      std::any_of(all->begin(), all->end(), [](auto& b) { return b.of == records_note; }))
    job.add_output(
        "Warning: the repository already holds a cluster's records, and this key reveals them");
  return ok();
}

}  // namespace

/// Creates the vault's record before its repository, so that no repository ever has a key that is
/// stored nowhere.
status create_vault(const context& ctx, const vault_job& job, vault v, new_repository rule) {
  v.uuid = node::make_uuid({0});
  v.secrets.try_emplace(vault_key, node::random_hex(random_key_bytes));
  omit_records_if_scoped(ctx, job, v);
  const auto made = ctx.submit(job.by(), create_object{v});
  MUSTER_TRY(made);
  fault_point("vault.before_repository");
  auto begun = open_or_create(ctx, job, v, rule);
  if (begun) return resume_vault(ctx, job.by(), made->id);
  warn_on_error(ctx.submit(job.by().for_rollback(), erase_object{{table::vault, {}, made->id}, {}}),
                "Failed to delete vault " + v.name + ", whose repository could not be opened");
  return begun;
}

status change_vault(const context& ctx, const vault_job& job, const vault& old, vault next,
                    bool sets_records) {
  if (!is_scoped(old) || old.config.contains("records")) omit_records_if_scoped(ctx, job, next);
  const auto before = plan_of(old);
  const auto after = plan_of(next);
  if (before && after && before->saves_records && !after->saves_records)
    job.add_output(
        "Warning: records that were saved earlier stay in the repository; remove them with restic "
        "forget and restic prune");
  if (after && !after->saves_records && is_scoped(old) && !is_scoped(next) && !sets_records)
    job.add_output(
        "Warning: the vault still has records=false; restoring the whole cluster needs "
        "records=true");
  const bool has_moved = value_in(next.config, "to") != value_in(old.config, "to");
  MUSTER_TRY(has_moved || next.secrets != old.secrets ? job.open(next).open() : ok());
  const auto done = ctx.submit(job.by(), replace_object{next, old.head.modified});
  if (!done || !has_moved) return done ? ok() : status(done.error());
  if (const auto warning = own_disk_warning(ctx, next); !warning.empty())
    job.add_output("Warning: " + warning);
  // Reset the backup times, because the new location may have none of the backups.
  for (auto n : ctx.server().local_view()->all<vault_note>(project_id{old.head.id.value})) {
    if (n.name.starts_with(restore_note_prefix)) continue;
    n.tried_ms = n.saved_ms = n.restored_ms = 0;
    warn_on_error(
        ctx.submit(job.by(), note_vault{n}),
        "Failed to reset the backup times of " + n.shown + " in the moved vault " + next.name);
  }
  return ok();
}

/// Adds the new key, stores it in the record, and only then removes the old key, so that the
/// recorded key opens the repository at every moment.
status rotate_vault_key(const context& ctx, const vault_job& job, object_id id, std::string key) {
  const auto alone = lock_vault(job, id);
  auto v = alone ? current_vault(ctx, id) : alone.error();
  MUSTER_TRY(v);
  if (key.empty()) key = node::random_hex(random_key_bytes);
  for (const auto& other : ctx.server().local_view()->all<vault>())
    if (other.head.id != id && value_in(other.config, "to") == value_in(v->config, "to") &&
        value_in(other.secrets, vault_key) == value_in(v->secrets, vault_key))
      return fail(errc::conflict, "Cannot replace the key: vault " + other.name +
                                      " opens the same repository with it. Give that vault its own "
                                      "key with \"restic key add\" first");
  if (key == value_in(v->secrets, vault_key))
    return fail(errc::bad_request, "Vault " + v->name + " already has this key: give another one");
  MUSTER_TRY(job.open(*v).open());
  const auto old_id = job.open(*v).add_key(key);
  MUSTER_TRY(old_id);
  v->secrets[vault_key] = key;
  MUSTER_TRY(ctx.submit(job.by(), replace_object{*v, v->head.modified}));
  if (const auto removed = job.open(*v).remove_key(*old_id); !removed)
    return fail(removed.error().code, "The new key is in use (muster vault show " + v->name +
                                          " --key), but the old one still opens the repository: " +
                                          removed.error().detail +
                                          ". Remove it with \"restic key remove " + *old_id + "\"");
  job.add_output("The key was replaced; the old one no longer opens the repository");
  return ok();
}

status cancel_vault_work(const context& ctx, const vault_job& job, object_id id, bool drops_steps) {
  const auto end = clock::now() + std::chrono::minutes(1);
  bool was_running = false;
  for (;; storage::pause(std::chrono::milliseconds(200), "the cancelled jobs to end")) {
    const auto count = cancel_vault_jobs(ctx, job.by(), id, {});
    MUSTER_TRY(count);
    if (*count == 0) break;
    was_running = true;
    if (clock::now() > end)
      return fail(errc::timed_out,
                  "The work is cancelled, but is still copying or committing files: see incus "
                  "operation list");
  }
  job.add_output(was_running ? "The vault's work was cancelled"
                             : "No run, check or restore is in progress");
  if (!drops_steps) return ok();
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  for (const auto& n : now->state->all<vault_note>(project_id{id.value})) {
    if (!n.name.starts_with(restore_note_prefix)) continue;
    MUSTER_TRY(ctx.submit(job.by(), erase_object{key_of(n), {}}));
    job.add_output("The restore of " + n.shown + " is no longer outstanding");
  }
  return ok();
}

}  // namespace muster::workflows
