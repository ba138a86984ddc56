#include "actors/workflows/recovery/accepted_files.hpp"

#include "actors/instances/recovery/file_comparison.hpp"
#include "actors/replicas/replica_checks.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/undelivered.hpp"
#include "actors/workflows/recovery/missing_volumes.hpp"
#include "actors/workflows/recovery/recover_files.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/relations/identities.hpp"
#include "storage/instances/position_files.hpp"
#include "storage/instances/sync_history_files.hpp"
#include "storage/owners/provenance.hpp"

#include <algorithm>
#include <filesystem>
#include <unistd.h>

namespace muster::workflows {

namespace {

using instances::lost_one;

/// Exceeds the generations that the lost part of the cluster's history may have used.
constexpr std::uint64_t lost_generations_max = 1000;

bool are_files_newer(const state_view& s, const object& held, const lost_one& found) {
  const auto* i = std::get_if<instance>(&held);
  return fault_of(s, held) == file_fault::newer || (i && found.who.generation > i->generation) ||
         (has_lost_files(s, held) &&
          head_of(found.was.row).modified_ms >= head_of(held).modified_ms);
}

/// Returns whether the instance's owner holds it for the files that this member has found.
bool waits_for_later_files(const state_view& s, member_id self, const instance& i,
                           const lost_one& found) {
  const auto recorded = position_of(s, i).value_or(file_position{});
  return found.who.generation > i.generation && !recorded.has_diverged &&
         std::ranges::contains(recorded.newer_replicas, self);
}

/// Returns the snapshots of both records whose files exist. The newer record keeps its names.
template <class Snapshot>
std::vector<object> surviving_snapshots(const state_view& s, const object& held,
                                        const lost_one& found) {
  const auto recorded = s.all<Snapshot>(project_id{head_of(held).id.value});
  std::vector<Snapshot> candidates;
  candidates.reserve(found.was.kept.size() + recorded.size());
  for (const auto& row : found.was.kept) candidates.push_back(std::get<Snapshot>(row));
  candidates.insert(are_files_newer(s, held, found) ? candidates.end() : candidates.begin(),
                    recorded.begin(), recorded.end());
  const auto above =
      found.folder + (std::is_same_v<Snapshot, volume_snapshot> ? "/../" : "/snapshots/");
  std::vector<Snapshot> all;
  for (auto& one : candidates) {
    if (std::ranges::count(all, one.uuid, &Snapshot::uuid) != 0 ||
        ::access((above + one.uuid).c_str(), F_OK) != 0)
      continue;
    const auto known = std::ranges::find(recorded, one.uuid, &Snapshot::uuid);
    one.head = known == recorded.end() ? head_of_copy(one) : known->head;
    one.home = head_of(held).project;
    while (std::ranges::count(all, one.name, &Snapshot::name) != 0) one.name += "-old";
    all.push_back(std::move(one));
  }
  return {all.begin(), all.end()};
}

/// Returns the record with the later settings, and with the root disk that the files have.
instance instance_to_accept(const state_view& s, const instance& held, const lost_one& found) {
  const auto& files = std::get<instance>(found.was.row);
  auto next = are_files_newer(s, held, found) ? files : held;
  next.head = held.head;
  if (next.image_fingerprint != files.image_fingerprint) {
    const auto describes_image = [](const auto& item) {
      return item.first.starts_with("image.") || item.first == "volatile.base_image";
    };
    std::erase_if(next.config, describes_image);
    std::ranges::copy_if(files.config, std::inserter(next.config, next.config.end()),
                         describes_image);
  }
  next.image_fingerprint = files.image_fingerprint;
  next.tree = files.tree;
  next.stateful = files.stateful;
  next.new_volumes = files.new_volumes;
  apply_move_event(next, move_event::abandoned);
  next.config.erase(destination_key);
  return next;
}

status try_accepting(const context& ctx, const caller& by, const accept_files& command) {
  const auto s = ctx.server().local_view();
  state::transaction trial(*s);
  trial.begin({s->applied().value + 1}, wall_ms());
  const auto tried = state::handle(trial, by.who, command);
  return tried.done ? ok() : tried.why;
}

/// Stores the position of the accepted files, and then their record. A refused record leaves the
/// files at their former position, and so keeps the object held.
status commit_accepted(const context& ctx, const caller& by, accept_files command,
                       const std::string& directory, instances::stored_position before) {
  const auto id = head_of(command.value).id;
  if (before.of != id) before = {id};
  auto next = before;
  command.position = next.current =
      std::max(before.current, last_position_of(*ctx.server().local_view(), id).position) + 1;
  MUSTER_TRY(instances::store_position(directory, next));
  fault_point("accept.before_record");
  const auto done = ctx.submit(by, std::move(command));
  if (!done && done.error().code != errc::unknown_outcome)
    warn_on_error(instances::store_position(directory, before),
                  "Failed to restore the position of " + directory);
  return done ? ok() : done.error();
}

instances::stored_position position_in(const lost_one& found) {
  return instances::load_position(found.folder).value_or(instances::stored_position{});
}

status accept_volume(const context& ctx, const caller& by, const state_view& s, const volume& held,
                     const lost_one& found) {
  const auto& files = std::get<volume>(found.was.row);
  auto next = are_files_newer(s, held, found) ? files : held;
  next.head = held.head;
  next.uuid = files.uuid;
  next.content = files.content;
  next.owner = ctx.server().self();
  next.pool = s.find(table::storage_pool, {}, found.pool).value_or(held.pool);
  const accept_files command{next, held.head.modified,
                             surviving_snapshots<volume_snapshot>(s, held, found)};
  MUSTER_TRY(try_accepting(ctx, by, command));
  // The upkeep claims the directories. Before their record exists, a cleanup would discard them.
  const auto position = position_in(found);
  if (!has_lost_files(s, held) || position.of != held.head.id ||
      position.current >= last_position_of(s, held.head.id).position)
    return commit_accepted(ctx, by, command, found.folder, position);
  // Older files that stand in for missing files keep their position, so the volume is held.
  MUSTER_TRY(ctx.submit(by, command));
  return ok();
}

/// Makes the found directory the instance's directory, in place of outdated or missing files.
status move_into_place(const context& ctx, const lost_one& found,
                       const instances::container& next) {
  const auto place = instances::container_directory(next.data_dir, next.id);
  if (ctx.drivers().processes->pid_of(next.id) != 0)
    MUSTER_TRY(ctx.drivers().runtime_of(next).stop(next, true, 0));
  std::error_code none;
  if (std::filesystem::exists(place, none))
    MUSTER_TRY(ctx.drivers().store->discard_outdated_files(next));
  if (std::filesystem::is_symlink(place, none)) std::filesystem::remove(place, none);
  return instances::take_up(found, next);
}

status accept_instance(const context& ctx, const caller& by, const row_key& key,
                       const lost_one& found, replica_rank replicas) {
  const auto s = ctx.server().local_view();
  const auto held = s->row<instance>(key.project, key.id);
  if (!held) return fail(errc::not_found, "Instance not found");
  auto next = instance_to_accept(*s, *held, found);
  next.owner = ctx.server().self();
  next.generation = std::max(held->generation, found.who.generation) +
                    (replicas == replica_rank::outranked ? lost_generations_max : 1);
  const accept_files command{next, held->head.modified,
                             surviving_snapshots<instance_snapshot>(*s, *held, found)};
  MUSTER_TRY(try_accepting(ctx, by, command));
  const auto& data_dir = ctx.server().data_dir();
  const auto place = instances::container_directory(data_dir, key.id);
  const auto position = position_in(found);
  if (std::error_code none; !std::filesystem::equivalent(place, found.folder, none))
    MUSTER_TRY(move_into_place(ctx, found, instances::container_of(*s, next, data_dir)));
  else
    MUSTER_TRY(instances::keep_sync_history(place, key.id, found.who.generation, next.tree));
  // Without its provenance, the cleanup spares the trees that neither record names.
  storage::remove_provenance(data_dir, place);
  auto who = found.who;
  who.generation = next.generation;
  MUSTER_TRY(instances::store_container_identity(place, who));
  const auto done = commit_accepted(ctx, by, command, place, position);
  if (!done && done.error().code != errc::unknown_outcome)
    warn_on_error(instances::store_container_identity(place, found.who),
                  "Failed to restore the identity of " + place);
  ctx.drivers().processes->forget(key.id);
  MUSTER_TRY(done);
  if (replicas == replica_rank::outranked) MUSTER_TRY(instances::forget_sync_history(place));
  const bool replaces_other_files = held->owner != next.owner || has_lost_files(*s, *held);
  if (!replaces_other_files || found.who.generation >= held->generation) return ok();
  const std::string loss =
      "The instance has continued from the files that it had on this member before a move or "
      "failover, so its later writes are missing";
  const auto raised = ctx.submit(
      by, raise_warning{warning_type::rolled_back, next.owner, key, loss, severity::high, true});
  return raised ? ok() : status(raised.error()).context(loss + ". Failed to record that warning");
}

/// Returns the newest files that this member has for one of its own objects.
result<lost_one> own_files_of(const context& ctx, const state_view& s, const object& held) {
  const auto& data_dir = ctx.server().data_dir();
  instances::pool_directory_entry at{instances::pool_of_files(s, held),
                                     instances::directory_of(s, held, data_dir)};
  const auto* i = std::get_if<instance>(&held);
  const auto later = i ? instances::find_later_generation(*i, data_dir) : std::nullopt;
  if (later) at = *later;
  MUSTER_TRY(ctx.drivers().store->check_pool(at.pool));
  const auto who = instances::load_container_identity(at.directory);
  if (!who || (has_lost_files(s, held) && !later))
    return fail(errc::not_found, check_not_held(s, held).error().detail);
  auto was = instances::read_last_record(at.directory);
  if (!was && fault_of(s, held) == file_fault::newer)
    return status(was.error())
        .context("Cannot tell which state the files in " + at.directory + " have")
        .error();
  const bool describes_files = was && fault_of(s, held) != file_fault::none;
  return lost_one{at.pool, at.directory, *who,
                  describes_files ? *std::move(was) : instances::current_record(s, held)};
}

status accept_if_held(const context& ctx, const caller& by, const row_key& key,
                      replica_rank replicas) {
  const auto s = ctx.server().local_view();
  const auto row = s->get(key);
  if (!row || check_not_held(*s, *row)) return ok();
  const auto found = own_files_of(ctx, *s, *row);
  MUSTER_TRY(found);
  return accept_found_files(ctx, by, *row, *found, replicas);
}

/// Accepts the newer files of the held instance's volumes. A volume may have been renamed since,
/// and the newer devices must find each volume under its later name.
status accept_newer_volumes(const context& ctx, const caller& by, const state_view& s,
                            const instance& held, replica_rank replicas) {
  for (const auto& v : volumes_of(s, held))
    if (v.row.owner == ctx.server().self() && fault_of(s, v.row) == file_fault::newer)
      MUSTER_TRY(accept_if_held(ctx, by, key_of(v.row), replicas));
  return ok();
}

}  // namespace

status accept_own_files(const context& ctx, const caller& by, const row_key& of,
                        replica_rank replicas) {
  const auto read = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(read);
  const auto row = read->state->get(of);
  if (!row) return fail(errc::not_found, "The instance or storage volume was deleted");
  const auto* i = std::get_if<instance>(row.get());
  if (i ? check_nothing_held(*read->state, *i).ok() : check_not_held(*read->state, *row).ok())
    return fail(errc::bad_request, "The files of " + in_quotes(name_of(*row)) +
                                       " match the cluster's record: there is nothing to accept");
  if (i) MUSTER_TRY(accept_newer_volumes(ctx, by, *read->state, *i, replicas));
  // Newer files have their own devices, whose volumes are recovered when the files are accepted.
  if (i && fault_of(*read->state, *row) != file_fault::newer)
    MUSTER_TRY(recover_volumes_named_by(ctx, by, *i));
  MUSTER_TRY(accept_if_held(ctx, by, of, replicas));
  const auto s = ctx.server().local_view();
  const auto now = i ? s->row<instance>(of.project, of.id) : std::nullopt;
  if (!now) return ok();
  for (const auto& v : volumes_of(*s, *now))
    MUSTER_TRY(accept_if_held(ctx, by, key_of(v.row), replicas));
  if (now->wanted == power::stopped || ctx.drivers().processes->pid_of(of.id) != 0) return ok();
  const auto started = ctx.order(by, of, instances::orders::start{});
  // The reconciler may have started the instance first.
  return started || ctx.drivers().processes->pid_of(of.id) != 0
             ? ok()
             : started.context("The files were accepted, but the instance has not started");
}

std::optional<object> held_record_for(const state_view& s, member_id self, const lost_one& found) {
  if (found.who.cluster != cluster_of(s) || instances::is_branch_set_aside(found))
    return std::nullopt;
  const auto is_held = [&](const object& row) {
    const auto fault = fault_of(s, row);
    return fault != file_fault::none && fault != file_fault::lost;
  };
  if (const auto* i = std::get_if<instance>(&found.was.row)) {
    for (const auto& row : s.referring<instance>(by_uuid(i->uuid)))
      if (row.head.id == i->head.id && (is_held(row) || waits_for_later_files(s, self, row, found)))
        return row;
    return std::nullopt;
  }
  const auto& v = std::get<volume>(found.was.row);
  for (const auto& row : s.all<volume>())
    if (row.head.id == v.head.id && row.head.created_ms == v.head.created_ms && is_held(row) &&
        (has_lost_files(s, row) || (row.uuid == v.uuid && row.owner == self)))
      return row;
  return std::nullopt;
}

status accept_found_files(const context& ctx, const caller& by, const object& held,
                          const lost_one& found, replica_rank replicas) {
  const auto s = ctx.server().local_view();
  if (const auto* v = std::get_if<volume>(&held)) return accept_volume(ctx, by, *s, *v, found);
  auto wanted = found;
  wanted.was.row = instance_to_accept(*s, std::get<instance>(held), found);
  wanted.was.in = s->row<project>({}, {head_of(held).project.value}).value_or(found.was.in);
  if (const auto missing = missing_for(*s, wanted); !missing.empty())
    return fail(errc::refused, missing.front() + " is missing: create it first");
  MUSTER_TRY(accept_newer_volumes(ctx, by, *s, std::get<instance>(held), replicas));
  // Otherwise the instance would start with another volume of the same name.
  MUSTER_TRY(recover_volumes_named_by(ctx, by, std::get<instance>(wanted.was.row)));
  MUSTER_TRY(record_missing_volumes(ctx, by, std::get<instance>(wanted.was.row)));
  const auto accept = [&ctx, by, key = key_of(held), found, replicas] {
    return accept_instance(ctx, by, key, found, replicas);
  };
  if (std::get<instance>(held).owner != ctx.server().self()) return accept();
  return ctx.order(by, key_of(held), instances::orders::run_frozen{accept, {}, false});
}

}  // namespace muster::workflows
