#include "actors/vaults/disaster_recovery.hpp"

#include "actors/node/recovery/restore.hpp"
#include "actors/vaults/saving.hpp"
#include "actors/workflows/staging_directory.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/spread.hpp"
#include "schemas/tunnel_keys.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

std::string describe_member_key(const member_key& k) {
  return (k.where == table::network ? "network " : "pool ") + k.name + ": " + k.key + "=" + k.value;
}

void print_member_keys(const vault_job& job, const std::vector<member_key>& keys) {
  for (const auto& k : keys)
    if (!k.key.starts_with("volatile.") && k.key != public_tunnel_key && !k.value.empty())
      job.add_output(describe_member_key(k));
}

result<saved_backup> records_to_restore(std::vector<saved_backup> all, const vault& v,
                                        const recovery_request& request) {
  std::erase_if(all, [&](const saved_backup& b) {
    return b.of != records_note || b.vault_name != v.name || b.time_ms > request.at_ms ||
           !b.cluster.starts_with(request.cluster);
  });
  if (all.empty())
    return fail(errc::not_found,
                "no vault " + in_quotes(v.name) + " has saved the records of a " +
                    "cluster in that repository by the given time: `restic snapshots` shows the "
                    "vault's name. Without records, set up a cluster, open the vault with \"muster "
                    "vault create\", and restore each --project");
  for (const auto& other : all)
    if (other.cluster != all[0].cluster)
      return fail(errc::bad_request,
                  "the repository has backups of several clusters: specify --cluster " +
                      all[0].cluster + " or --cluster " + other.cluster);
  return all[0];
}

status preview_recovery(const vault_job& job, const std::string& file, const std::string& scratch,
                        const std::vector<saved_backup>& all, const saved_backup& records,
                        const recovery_request& request) {
  const auto preview = node::preview_restore(scratch, file, request.member_name, request.keys);
  MUSTER_TRY(preview);
  job.add_output("This server would become " + request.member_name + " of cluster " +
                 records.cluster + ", with the records of " + format_minute(records.time_ms));
  print_member_keys(job, preview->keys);
  for (const auto& object : preview->objects) {
    const auto b = std::find_if(all.begin(), all.end(), [&](const saved_backup& one) {
      return one.cluster == records.cluster && one.of == object.first &&
             one.time_ms <= request.at_ms;
    });
    if (b != all.end())
      job.add_output(object.second + " would be restored (as of " + format_minute(b->time_ms) +
                     ")");
    else if (!is_of_volume(object.first))
      job.add_output(object.second + " is not in this vault");
  }
  return ok();
}

/// Prints the member-specific keys of this member's pools and networks, and fails if the request
/// asks for different values.
status check_effective_member_keys(const context& ctx, const vault_job& job,
                                   const recovery_request& request) {
  std::vector<member_key> own;
  each_spread(*ctx.server().local_view(), [&](const object& row) {
    const auto& parts = spread_of(row)->parts;
    if (const auto part = parts.find(ctx.server().self()); part != parts.end())
      for (const auto& [key, value] : part->second.config)
        own.push_back({table_of(row), std::string(name_of(row)), key, value});
    return true;
  });
  print_member_keys(job, own);
  for (const auto& k : request.keys)
    if (!k.value.empty() && k.key != "source.wipe" &&
        std::find(own.begin(), own.end(), k) == own.end())
      return fail(errc::bad_request,
                  "This server has joined without " + describe_member_key(k) +
                      ". Correct the option, or set the key with incus and --target " +
                      ctx.server().name());
  return ok();
}

/// Returns the id of the saved object (origin) that a backup status record or a stored restore step
/// refers to.
std::string origin_in_note(const vault_note& n) {
  const std::string_view prefix = restore_note_prefix;
  if (!n.name.starts_with(prefix)) return n.name;
  return n.name.substr(prefix.size(), n.name.find('@') - prefix.size());
}

/// Finds the instances and volumes that this member has lost, and the backups to restore them from.
class member_losses {
public:
  member_losses(const context& ctx, const vault_job& job, const vault& v,
                const recovery_request& request, std::vector<saved_backup> backups)
      : ctx_(ctx),
        job_(job),
        v_(v),
        backups_(std::move(backups)),
        state_(ctx.server().local_view()) {
    request_.options.is_one_of_many = request_.options.starts = true;
    request_.options.ignores_space = request.ignores_space;
    request_.options.is_dry_run = request.is_dry_run;
    std::erase_if(backups_, [&](const saved_backup& b) {
      return b.cluster != cluster_of(*state_) || b.time_ms > request.at_ms;
    });
  }

  /// Returns the restore steps. Standalone volumes come first, because one of them may have been
  /// attached to an instance since that instance's last backup.
  std::vector<restore_step> steps() {
    for (const auto& n : state_->all<vault_note>(project_id{v_.head.id.value})) {
      const auto origin = origin_in_note(n);
      const bool is_step = origin != n.name;
      if (!is_of_volume(origin) || n.owner != ctx_.server().name()) continue;
      const auto* b = newest_of(origin, is_step ? "" : n.shown);
      if (b && b->shown == n.shown && (is_step || current_name(*state_, origin, n.shown).empty()))
        add({*b, origin, n.shown});
    }
    for (const auto& i : state_->referring<instance>(by_id(table::member, ctx_.server().self())))
      add_instance(i);
    return std::move(steps_);
  }

private:
  /// Returns the newest backup of the object `origin`, or null.
  /// @param shown the name to report as missing if there is no backup; empty: report nothing
  [[nodiscard]] const saved_backup* newest_of(const std::string& origin,
                                              const std::string& shown) const {
    for (const auto& b : backups_)
      if (b.of == origin) return &b;
    if (!shown.empty()) job_.add_output(shown + " is not in this vault");
    return nullptr;
  }

  void add(const found_backup& found) {
    auto request = request_for(found, request_);
    if (!destinations_.insert(request.step).second) return;
    steps_.push_back({std::move(request),
                      state_->row<member>({}, {ctx_.server().self().value}).value_or(member{})});
  }

  void add_instance(const instance& i) {
    const auto shown = project_name(*state_, i.head.project) + "/" + i.name;
    const bool is_lost = i.status == instance_status::error;
    const auto* b = newest_of(i.uuid, is_lost ? shown : "");
    if (b && (is_lost || is_outstanding(*state_, v_, i.uuid, shown))) add({*b, i.uuid, shown});
  }

  const context& ctx_;
  const vault_job& job_;
  const vault& v_;
  std::vector<saved_backup> backups_;
  const std::unique_ptr<state_view> state_;
  restore_selection request_;
  std::set<std::string> destinations_;
  std::vector<restore_step> steps_;
};

/// Returns whether everything that the vault has saved exists again, on members that are online.
bool is_cluster_restored(const context& ctx, const vault& v) {
  const auto s = ctx.server().local_view();
  const auto online = ctx.online();
  const auto notes = s->all<vault_note>(project_id{v.head.id.value});
  return std::all_of(notes.begin(), notes.end(), [&](const vault_note& n) {
    if (!is_backup_note(n) || n.name == records_note || n.saved_ms == 0) return true;
    const auto on = s->find(table::member, {}, n.owner);
    for (const auto& i : s->referring<instance>(by_uuid(n.name)))
      if (i.status == instance_status::error) return false;
    return on && online.contains({on->value}) && !current_name(*s, n.name, n.shown).empty();
  });
}

}  // namespace

status restore_records(const context& ctx, const vault_job& job, const vault& given,
                       const recovery_request& request) {
  const auto repo = job.open(given);
  const auto all = repo.list();
  const auto b = all ? records_to_restore(*all, given, request) : all.error();
  const auto place = b ? staging_directory::begin(ctx.server().data_dir()) : b.error();
  MUSTER_TRY(place);
  const auto& directory = (*place)->path();
  const auto file = directory + "/records/" + records_file_name;
  MUSTER_TRY(repo.restore(b->id, {.written = directory}, {}));
  if (request.is_dry_run) return preview_recovery(job, file, directory, *all, *b, request);
  fault_point("vault.before_records");
  MUSTER_TRY(ctx.server().go_on_from(file, request.member_name, request.keys));
  fault_point("vault.after_records");
  job.add_output("the cluster's records of " + format_minute(b->time_ms) +
                 " were restored; this server is " + request.member_name);
  return ok();
}

result<vault> relocate_vault(const context& ctx, const vault_job& job, vault own,
                             const vault& given) {
  if (!is_paused(*ctx.server().local_view(), own)) return own;
  auto next = own;
  next.config["to"] = value_in(given.config, "to");
  for (const auto& [name, secret] : given.secrets) next.secrets[name] = secret;
  if (next == own) return own;
  const auto there = job.open(next).list();
  MUSTER_TRY(there);
  const auto stored = ctx.submit(job.by(), replace_object{next, {}});
  return stored ? result<vault>(std::move(next)) : stored.error();
}

status restore_member(const context& ctx, const vault_job& job, const vault& v,
                      const recovery_request& request) {
  auto all = backups_in(ctx, job.open(v), v);
  MUSTER_TRY(all);
  const auto is_set_up = [&] {
    return !owes(*ctx.server().local_view(), ctx.server().self()) || !job.check();
  };
  ignore_error(ctx.wait_until(clock::now() + std::chrono::minutes(1),
                              "the pools and networks of this member", is_set_up),
               "the steps that need a missing pool or network report it");
  MUSTER_TRY(check_effective_member_keys(ctx, job, request));
  const auto steps = member_losses(ctx, job, v, request, *std::move(all)).steps();
  auto done = run_restore_steps(ctx, job, v, steps, 0);
  if (!done || request.is_dry_run) return done;
  fault_point("vault.before_resume");
  if (is_cluster_restored(ctx, v) && is_paused(*ctx.server().local_view(), v) &&
      resume_vault(ctx, job.by(), v.head.id))
    job.add_output("everything was restored; vault " + v.name + " resumes its backups");
  return ok();
}

}  // namespace muster::workflows
